namespace Milena.SchemaRegistry.Storage;

/// <summary>A token that is cancelled after a timeout on the given clock, or with one of the other tokens.</summary>
internal sealed class Deadline : IDisposable
{
    private readonly CancellationTokenSource _timeout;
    private readonly CancellationTokenSource _linked;

    public Deadline(TimeSpan timeout, TimeProvider time, params ReadOnlySpan<CancellationToken> linkedTokens)
    {
        _timeout = new CancellationTokenSource(timeout, time);
        _linked = CancellationTokenSource.CreateLinkedTokenSource([_timeout.Token, .. linkedTokens]);
    }

    public CancellationToken Token => _linked.Token;

    public void Dispose()
    {
        _linked.Dispose();
        _timeout.Dispose();
    }
}
