using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Transactions;

/// <summary>Unused producer ids, out of blocks that the controller gives this broker (KIP-730).</summary>
public sealed class ProducerIds(BrokerContext broker) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _gate = new(1);
    private long _next;
    private long _end;

    public void Dispose() => _gate.Dispose();

    /// <returns>An id, or why there is none.</returns>
    public async Task<(ErrorCode Error, long Id)> TakeAsync(CancellationToken cancellation)
    {
        await _gate.WaitAsync(cancellation);
        try
        {
            var needsBlock = _next == _end || MirrorIdentities.IsRetired(_next, broker.Image.NextProducerId);
            if (needsBlock)
            {
                var error = await RefillAsync();
                if (error != ErrorCode.None)
                {
                    return (error, -1);
                }
            }

            var id = _next;
            _next++;
            return (ErrorCode.None, id);
        }
        finally
        {
            _gate.Release();
        }
    }

    private async Task<ErrorCode> RefillAsync()
    {
        var self = broker.Image.Brokers.GetValueOrDefault(broker.BrokerId);
        var request = new AllocateProducerIdsRequest { BrokerId = broker.BrokerId, BrokerEpoch = self?.Epoch ?? -1 };
        try
        {
            var block = await broker.Controller.RequestAsync<AllocateProducerIdsResponse>(request, Timeout);
            if (block.ErrorCode != ErrorCode.None)
            {
                return ErrorCode.CoordinatorLoadInProgress;
            }

            _next = block.ProducerIdStart;
            _end = block.ProducerIdStart + block.ProducerIdLen;
            return ErrorCode.None;
        }
        catch (Exception e) when (ControllerClient.IsNoResponse(e))
        {
            // Use an error that is retried at this broker: a producer without a transactional id has no coordinator to look for.
            return ErrorCode.CoordinatorLoadInProgress;
        }
    }
}
