using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Back;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Back;

/// <summary>
/// Failback replay scenarios, shared by the tests with Milena and with Kafka as the source. They use ordinary topics,
/// and each replay plays the part of a mirror's supervisor.
/// </summary>
/// <param name="own">A client of the mirror's target cluster, whose records are replayed to the source.</param>
internal sealed class Replays(MilenaClient own, string sourceServers)
{
    public async Task VerifyMixedBatchesAsync(string topic, bool hasEpochs)
    {
        await using var source = await CreateTopicsAndConnectAsync(topic);
        await Backlogs.WriteMixedAsync(own, topic);

        await Backlogs.ReplayAsync(own, source, topic, hasEpochs);

        await Backlogs.AssertSameAsync(own, source, topic);
        Assert.Equal(await PayloadsAsync(own), await PayloadsAsync(source));

        async Task<IEnumerable<string>> PayloadsAsync(MilenaClient client) =>
            (await (await Backlogs.LinkAsync(client, topic))
                .FetchAsync(0, TimeSpan.Zero, CancellationToken.None)).Select(batch =>
                $"{batch.Header.Attributes} {batch.Outcome?.ToString() ?? Convert.ToHexString(batch.Bytes.Span[RecordBatchHeader.Size..])}");
    }

    public async Task VerifyCrashAfterEachWriteAsync(string topic)
    {
        await using var source = await CreateTopicsAndConnectAsync(topic);
        await Backlogs.WriteMixedAsync(own, topic, rounds: 1);
        var crashCount = 0;

        // Crash only once per distinct InitProducerId request. If the source rejects the transaction timeout, every new
        // replay repeats that request, and would otherwise never get past it.
        var seenInitRequests = new HashSet<(string?, int)>();
        await using var crashingClient = ConnectCrashingClient((key, request) => key is ApiKey.Produce or ApiKey.EndTxn
            || (request is InitProducerIdRequest init
                && seenInitRequests.Add((init.TransactionalId, init.TransactionTimeoutMs))));
        await Wait.UntilAsync(
            async () =>
            {
                var error = await Record.ExceptionAsync(() => Backlogs.ReplayAsync(own, crashingClient, topic));
                switch (error)
                {
                    case null:
                        return true;
                    case OperationCanceledException:
                        crashCount++;
                        return false;
                    default:
                        throw error;
                }
            },
            () => $"{crashCount} supervisors have died.");

        await Backlogs.AssertSameAsync(own, source, topic);
        Assert.True(crashCount >= 14, $"Only {crashCount} supervisors have died.");
    }

    public async Task VerifyConcurrentReplaysAsync(string topic, int rounds)
    {
        await using var source = await CreateTopicsAndConnectAsync(topic);
        await using var second = MilenaClient.Connect(sourceServers);
        await using var third = MilenaClient.Connect(sourceServers);
        await Backlogs.WriteMixedAsync(own, topic, rounds);

        await Task.WhenAll(new[] { source, second, third }.Select(client => Backlogs.ReplayAsync(own, client, topic)));

        await Backlogs.AssertSameAsync(own, source, topic);
    }

    public async Task VerifyAbortBySourceAsync(string topic)
    {
        await using var source = await CreateTopicsAndConnectAsync(topic);
        await Backlogs.WriteMixedAsync(own, topic, rounds: 1);
        await using var crashingClient = ConnectCrashingClient(
            (_, request) => request is ProduceRequest { TransactionalId: not null });
        var transactionStart = -1L;
        await Wait.UntilAsync(
            async () =>
            {
                await Assert.ThrowsAsync<OperationCanceledException>(
                    () => Backlogs.ReplayAsync(own, crashingClient, topic));
                transactionStart = await Backlogs.GetEndOffsetAsync(source, topic, stable: true);
                return transactionStart < await Backlogs.GetEndOffsetAsync(source, topic);
            },
            () => "an open transaction");

        // Fencing the replay's producer writes the same abort marker as a transaction timeout would.
        (await source.Admin.FenceProducersAsync([$"milena-back-{topic}-0-c0"])).ThrowIfFailed();
        await Wait.UntilAsync(
            async () => await Backlogs.GetEndOffsetAsync(source, topic, stable: true) > transactionStart,
            () => "the marker");
        var end = await Backlogs.GetEndOffsetAsync(source, topic);

        var error = await Assert.ThrowsAsync<MirrorRejectedException>(() => Backlogs.ReplayAsync(own, source, topic));

        Assert.Contains(
            $"the replayed transaction that begins at offset {transactionStart} (Abort)",
            error.Message,
            StringComparison.Ordinal);
        Assert.Contains($"agree below offset {transactionStart};", error.Message, StringComparison.Ordinal);
        Assert.Equal(end, await Backlogs.GetEndOffsetAsync(source, topic));
    }

    /// <summary>
    /// Deletes records on the target once they are replayed, as compaction might. Each new replay then finds open
    /// transactions on the source whose records no longer exist on the target.
    /// </summary>
    public async Task VerifyDeletionDuringReplayAsync(string topic, int seed)
    {
        var random = new Random(seed);
        await using var source = await CreateTopicsAndConnectAsync(topic);
        await Backlogs.WriteOverlappingAsync(own, topic, random);
        var end = await Backlogs.GetEndOffsetAsync(own, topic);
        var committed = await Backlogs.ReadAsync(own, topic, end, committed: true);

        for (var offset = random.Next(1, 5); offset < end; offset += random.Next(1, 5))
        {
            await Backlogs.ReplayAsync(own, source, topic, until: offset);
            await own.Admin.DeleteRecordsAsync(new TopicPartition(topic, 0), offset);
        }

        await Backlogs.ReplayAsync(own, source, topic);
        await own.Admin.DeleteRecordsAsync(new TopicPartition(topic, 0), end);
        await Backlogs.ReplayAsync(own, source, topic);
        Assert.Equal(end, await Backlogs.GetEndOffsetAsync(source, topic, stable: true));
        Assert.Equal(committed, await Backlogs.ReadAsync(source, topic, end, committed: true));
    }

    public async Task VerifyCompactedLogAsync(string topic, bool hasEpochs)
    {
        await using var source = await CreateTopicsAndConnectAsync(topic);
        await Backlogs.WriteMixedAsync(own, topic, rounds: 1);

        // The key "b" occurs three times, so compaction leaves 5 of this batch's 7 records.
        using var builder = new RecordBatchBuilder { Codec = CompressionCodec.Lz4 };
        foreach (var (index, key) in "abcbdbe".Index())
        {
            builder.Add(
                DateTimeOffset.UtcNow.AddSeconds(-index).ToUnixTimeMilliseconds(),
                [(byte)key],
                key == 'd' ? null : [(byte)key]);
        }

        var link = await Backlogs.LinkAsync(own, topic);
        var batchOffset =
            await (await link.ProduceAsync([new(builder.Build())], null, hasEpochs, CancellationToken.None))[0];

        // A timestamp beyond segment.ms rolls the segment, so that it can be compacted.
        await own.Producer.SendAsync(topic, "end"u8.ToArray(), [1], timestamp: DateTimeOffset.UtcNow.AddMinutes(10));
        await own.Admin.AlterConfigAsync(ConfigResource.Topic(topic), "cleanup.policy", "compact");
        StoredBatch? found = null;
        await Wait.UntilAsync(
            async () =>
            {
                found = await link.FindBatchAtAsync(batchOffset, CancellationToken.None);
                return found is { Header.RecordCount: 5 };
            },
            () => $"compaction of {found?.Header}");

        var error = await Assert.ThrowsAsync<MirrorRejectedException>(
            () => Backlogs.ReplayAsync(own, source, topic, hasEpochs, "No gaps."));
        await Backlogs.ReplayAsync(own, source, topic, hasEpochs);

        Assert.Equal("No gaps.", error.Message);
        await Backlogs.AssertSameAsync(own, source, topic);
    }

    private async Task<MilenaClient> CreateTopicsAndConnectAsync(string topic)
    {
        var source = MilenaClient.Connect(sourceServers);
        await source.Admin.CreateTopicAsync(topic, 1);
        await own.Admin.CreateTopicAsync(
            topic, 1, configs: new Dictionary<string, string> { ["segment.ms"] = "300000" });
        await Backlogs.GetEndOffsetAsync(source, topic);
        return source;
    }

    /// <summary>
    /// Connects a source client that simulates a crash: it throws instead of returning the response to selected
    /// requests.
    /// </summary>
    private MilenaClient ConnectCrashingClient(Func<ApiKey, IRequestMessage, bool> shouldCrash)
    {
        return MilenaClient.Connect(new WatchedTransport { Responded = OnResponse }, sourceServers);

        Task OnResponse(ApiKey key, IRequestMessage request)
        {
            if (shouldCrash(key, request))
            {
                throw new OperationCanceledException();
            }

            return Task.CompletedTask;
        }
    }
}
