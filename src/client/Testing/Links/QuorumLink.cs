using Milena.Metadata.Quorum;
using Milena.Protocol;

namespace Milena.Testing;

/// <summary>The metadata quorum's connections of a node that may be cut off: what is sent then is lost, and nobody hears why.</summary>
internal sealed class QuorumLink(IQuorumTransport inner, NodeLink link) : IQuorumTransport
{
    private readonly CancellationTokenSource _stopping = new();

    public event Action<QuorumPeer>? Refused
    {
        add => inner.Refused += value;
        remove => inner.Refused -= value;
    }

    public void Serve(QuorumRequestHandler handler) => inner.Serve(async (request, stopping) =>
    {
        if (link.IsCut)
        {
            // Who asked waits for as long as it likes.
            await link.WhenHealed.WaitAsync(stopping);
            return null;
        }

        var answer = await handler(request, stopping);
        return link.IsCut ? null : answer;
    });

    public async Task<IResponseMessage?> SendAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout)
    {
        if (link.IsCut)
        {
            await Task.Delay(timeout, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return null;
        }

        var answer = await inner.SendAsync(to, request, timeout);
        return link.IsCut ? null : answer;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await inner.DisposeAsync();
    }
}
