namespace Milena.Operations.Tests.Mirrors.Failover.Producers;

/// <summary>
/// A producer that is not restarted at a switch: its bootstrap address leads to whichever cluster is active.
/// </summary>
internal abstract class ModelProducer : IAsyncDisposable
{
    /// <summary>Sends the records, and stores the offset and outcome in each of them.</summary>
    public abstract Task WriteAsync(IReadOnlyList<SentRecord> records);

    /// <summary>Ends this instance. The next write starts another.</summary>
    public abstract ValueTask DisposeAsync();
}
