using Milena.Client;

namespace Milena.Streams;

/// <summary>What happens to a record that has failed.</summary>
public enum ErrorResponse
{
    /// <summary>The task stops, and tries again from its last commit.</summary>
    Fail,

    /// <summary>The record is skipped and counted, and written to the dead letter topic if there is one.</summary>
    Continue,
}

/// <summary>A record that has failed, as it was read.</summary>
/// <param name="Record">Its key and value as bytes.</param>
/// <param name="Error">Why it cannot be used.</param>
public sealed record FailedRecord(ConsumedRecord<byte[], byte[]> Record, Exception Error)
{
    /// <summary>Whether it is the key that cannot be read.</summary>
    internal bool IsOfKey { get; init; }
}

/// <summary>
/// Handles records that cannot be read, or whose processing throws. A record is never skipped for an error that it did
/// not cause.
/// </summary>
internal sealed class ErrorHandling(
    Func<FailedRecord, ErrorResponse> onUnreadable,
    Func<FailedRecord, ErrorResponse> onUnprocessed,
    Action<FailedRecord> sendDeadLetter)
{
    public static ErrorHandling AlwaysFail { get; } = new(_ => ErrorResponse.Fail, _ => ErrorResponse.Fail, _ => { });

    /// <returns>False if the task has to stop.</returns>
    public bool TrySkipUnreadable(FailedRecord failed) => TrySkipRecord(onUnreadable, failed);

    /// <returns>False if the task has to stop.</returns>
    public bool TrySkipUnprocessed(FailedRecord failed) => TrySkipRecord(onUnprocessed, failed);

    private bool TrySkipRecord(Func<FailedRecord, ErrorResponse> decide, FailedRecord failed)
    {
        if (!ErrorClassifier.IsCausedByRecord(failed.Error) || decide(failed) == ErrorResponse.Fail)
        {
            return false;
        }

        sendDeadLetter(failed);
        return true;
    }
}
