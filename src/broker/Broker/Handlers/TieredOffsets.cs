using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Tier;

namespace Milena.Broker.Handlers;

/// <summary>Finds offsets of records that exist only in the tiered storage.</summary>
internal sealed partial class TieredOffsets(BrokerContext broker)
{
    /// <summary>Limits the concurrent lookups, because each holds a piece of an object in memory.</summary>
    private static readonly SemaphoreSlim LookupSlots = new(8);

    private readonly ILogger _logger = broker.Logs.CreateLogger("Milena.Broker");

    /// <summary>Runs the lookups of one request concurrently, under a shared timeout.</summary>
    /// <param name="timeoutMs">The request's timeout (KIP-1075); zero or negative for the broker's default.</param>
    public async Task RunLookupsAsync(IEnumerable<Func<CancellationToken, Task>> lookUps, int timeoutMs)
    {
        long effectiveMs = timeoutMs;
        if (timeoutMs <= 0)
        {
            var setting = broker.Configs.BrokerValue(broker.Image, "remote.list.offsets.request.timeout.ms")!;
            effectiveMs = long.Parse(setting, CultureInfo.InvariantCulture);
        }

        using var timeout =
            new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Min(effectiveMs, int.MaxValue)), broker.Time);
        await Task.WhenAll(lookUps.Select(lookUp => lookUp(timeout.Token)));
    }

    /// <summary>Amends a response that was computed from the local log, to account for older, tiered records.</summary>
    /// <returns>False if the tiered storage is currently unavailable.</returns>
    public async ValueTask<bool> TryAddAsync(
        Replica replica,
        long timestamp,
        ListOffsetsResponse.ListOffsetsPartitionResponse response,
        CancellationToken cancellationToken)
    {
        if (timestamp is ListOffsetsHandler.Latest or ListOffsetsHandler.EarliestLocal)
        {
            return true;
        }

        if (replica.Tier is not { } tier)
        {
            broker.Replicas.Tiers?.WakeUp();
            return false;
        }

        var asksForUploadProgress =
            timestamp is ListOffsetsHandler.LatestTiered or ListOffsetsHandler.EarliestPendingUpload;
        if (asksForUploadProgress && broker.Replicas.Tiers?.Failure is not null)
        {
            // Operators use these lookups to check the copying, so report that it is failing.
            return false;
        }

        var localStart = replica.Log.LogStartOffset;
        var start = tier.StartOffset(localStart);
        switch (timestamp)
        {
            case ListOffsetsHandler.Earliest:
                if (start < localStart)
                {
                    response.Offset = start;
                    response.LeaderEpoch = -1;
                }

                return true;
            case ListOffsetsHandler.LatestTiered:
                if (tier.Map.Find(tier.CopiedTo - 1) is not null)
                {
                    response.Offset = tier.CopiedTo - 1;
                    response.LeaderEpoch = replica.History.Epochs.EpochOf(tier.CopiedTo - 1) ?? -1;
                }

                return true;
            case ListOffsetsHandler.EarliestPendingUpload:
                response.Offset = tier.CopiedTo;
                response.LeaderEpoch = replica.History.Epochs.EpochOf(tier.CopiedTo) ?? -1;
                return true;
        }

        var wantsLatest = timestamp == ListOffsetsHandler.MaxTimestamp;
        var targetTimestamp = wantsLatest ? Math.Max(0, response.Timestamp) : timestamp;
        if (tier.LatestTimestamp(localStart) < targetTimestamp)
        {
            // The wanted timestamp is newer than all tiered records.
            return true;
        }

        if (broker.Replicas.Tiers?.IsUnreachable == true)
        {
            return false;
        }

        try
        {
            await LookupSlots.WaitAsync(cancellationToken);
            try
            {
                var found = wantsLatest
                    ? await tier.FindLatestAsync(targetTimestamp, localStart, cancellationToken)
                    : await tier.FindByTimestampAsync(targetTimestamp, localStart, cancellationToken);
                if (found.IsFound)
                {
                    response.Offset = found.Offset;
                    response.Timestamp = found.TimestampMs;
                    response.LeaderEpoch = found.LeaderEpoch;
                    response.ErrorCode = ErrorCode.None;
                }

                return true;
            }
            finally
            {
                LookupSlots.Release();
            }
        }
        catch (Exception e)
        {
            // An object store can throw any exception. Report it as unavailable, so that the client retries.
            if (e is not TierStoreException)
            {
                NotSearched(_logger, replica.TopicPartition, e);
            }

            return false;
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Partition}: no offset can be looked up in the tiered storage")]
    private static partial void NotSearched(ILogger logger, TopicPartition partition, Exception error);
}
