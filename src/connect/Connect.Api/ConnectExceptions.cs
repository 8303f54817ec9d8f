namespace Milena.Connect.Api;

/// <summary>A connector or task cannot continue. The message is shown in its status.</summary>
public class ConnectException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>
/// A transient failure. The worker retries the call with backoff, for no longer than <c>errors.retry.timeout</c> if
/// that is set.
/// </summary>
public class RetriableException(string message, Exception? inner = null) : ConnectException(message, inner)
{
    /// <summary>
    /// The shortest pause before the next call, such as the one that a service asks for. The worker waits a day at
    /// most.
    /// </summary>
    public TimeSpan RetryAfter { get; init; }
}

/// <summary>
/// A value does not fit its schema, or bytes cannot be read. <c>errors.tolerance</c> decides what becomes of the
/// record.
/// </summary>
public class DataException(string message, Exception? inner = null) : ConnectException(message, inner);

/// <summary>
/// The external system has rejected a batch because of its size or the data of a record, and is known to have written
/// none of it. <see cref="BatchSplitter"/> then splits the batch in two and writes each half separately.
/// </summary>
public class BatchRejectedException(string message, Exception? inner = null) : DataException(message, inner);

/// <summary>A setting is wrong.</summary>
public class ConfigException(string message, Exception? inner = null) : ConnectException(message, inner)
{
    /// <summary>Says that a setting's value is wrong. The message shows the value, so pass no secret as text.</summary>
    public ConfigException(string name, object? value, string reason)
        : this($"The value '{value ?? "null"}' is not valid for {name}: {reason}")
    {
    }
}
