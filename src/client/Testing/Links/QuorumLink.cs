using Milena.Metadata.Quorum;
using Milena.Protocol;

namespace Milena.Testing;

/// <summary>
/// Wraps a node's metadata quorum connections. While the node is cut off, their messages are lost without an error.
/// </summary>
internal sealed class QuorumLink(IQuorumTransport inner, NodeLink link) : IQuorumTransport
{
    private readonly CancellationTokenSource _stopping = new();

    public event Action<QuorumPeer>? Rejected
    {
        add => inner.Rejected += value;
        remove => inner.Rejected -= value;
    }

    public void Serve(QuorumRequestHandler handler) => inner.Serve(async (request, stopping) =>
    {
        if (link.IsCut)
        {
            // Do not respond while the node is cut off, so that the sender runs into its own timeout.
            await link.WhenHealed.WaitAsync(stopping);
            return null;
        }

        var response = await handler(request, stopping);
        return link.IsCut ? null : response;
    });

    public async Task<IResponseMessage?> SendAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout)
    {
        if (link.IsCut)
        {
            await link.WhenHealed.WaitAsync(timeout, _stopping.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return null;
        }

        var response = await inner.SendAsync(to, request, timeout);
        return link.IsCut ? null : response;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await inner.DisposeAsync();
    }
}
