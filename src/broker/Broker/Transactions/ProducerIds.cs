using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Transactions;

/// <summary>Hands out producer ids from blocks that the controller allocates to this broker (KIP-730).</summary>
public sealed class ProducerIds(BrokerContext broker) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _gate = new(1);
    private long _nextId;
    private long _blockEnd;

    public void Dispose() => _gate.Dispose();

    /// <returns>An id, or why there is none.</returns>
    public async Task<(ErrorCode Error, long Id)> TakeAsync(CancellationToken cancellation)
    {
        await _gate.WaitAsync(cancellation);
        try
        {
            var needsBlock = _nextId == _blockEnd || ProducerIdRanges.IsRetired(_nextId, broker.Image.NextProducerId);
            if (needsBlock)
            {
                var error = await AllocateBlockAsync();
                if (error != ErrorCode.None)
                {
                    return (error, -1);
                }
            }

            var id = _nextId;
            _nextId++;
            return (ErrorCode.None, id);
        }
        finally
        {
            _gate.Release();
        }
    }

    private async Task<ErrorCode> AllocateBlockAsync()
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

            _nextId = block.ProducerIdStart;
            _blockEnd = block.ProducerIdStart + block.ProducerIdLen;
            return ErrorCode.None;
        }
        catch (Exception e) when (ControllerClient.IsNoResponse(e))
        {
            // Use an error that is retried at this broker: a producer without a transactional id has no coordinator to
            // look for.
            return ErrorCode.CoordinatorLoadInProgress;
        }
    }
}
