namespace Milena.Streams;

/// <summary>Thrown when a topology is invalid, or when a record causes its task to fail.</summary>
public class StreamsException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Whether the content of a record caused the failure.</summary>
    internal bool IsCausedByRecord { get; init; }
}

/// <summary>
/// A table cannot be queried: the application has not started, is still restoring its state, or has stopped.
/// </summary>
/// <param name="state">The application's state.</param>
public sealed class StateNotReadyException(string message, StreamsState state, Exception? inner = null)
    : StreamsException(message, inner)
{
    /// <summary>The application's state at the time of the query.</summary>
    public StreamsState State => state;
}
