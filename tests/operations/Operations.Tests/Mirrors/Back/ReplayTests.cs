using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Back;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Back;

[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class ReplayTests(TwoClusters clusters)
{
    private readonly Replays _replays = new(clusters.Target.Client, clusters.Source.BootstrapServers);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Batches_and_overlapping_transactions_keep_their_offsets_and_bytes(bool hasEpochs) =>
        _replays.VerifyMixedBatchesAsync($"replay-mixed-{hasEpochs}", hasEpochs);

    [Fact]
    public Task A_replay_resumes_after_a_crash_at_any_write() =>
        _replays.VerifyCrashAfterEachWriteAsync("replay-dying");

    [Fact]
    public Task Three_concurrent_replays_write_each_record_once() =>
        _replays.VerifyConcurrentReplaysAsync("replay-overlap", rounds: 3);

    [Fact]
    public Task A_transaction_that_the_source_has_aborted_stops_the_replay_and_is_named() =>
        _replays.VerifyAbortBySourceAsync("replay-aborted");

    [Fact]
    public async Task Transactions_keep_their_outcome_when_replayed_records_are_deleted_on_the_target()
    {
        foreach (var seed in TestProfile.Seeds(usual: 1, nightly: 30))
        {
            await _replays.VerifyDeletionDuringReplayAsync($"replay-gone-{seed}", seed);
        }
    }

    [Fact]
    public Task Offsets_that_compaction_has_removed_are_filled_with_markers() =>
        _replays.VerifyCompactedLogAsync("replay-compacted", hasEpochs: true);

    /// <summary>A broker responds like this while it loads records from tiered storage.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_empty_fetch_below_the_end_is_repeated_and_is_no_gap(bool isCurrentMilena)
    {
        var topic = $"replay-empty-{isCurrentMilena}";
        await clusters.Source.Client.Admin.CreateTopicAsync(topic, 1);
        await Backlogs.SendAsync(clusters.Source.Client.Producer, topic, "kept");
        var emptyFetches = 1;
        var transport = new WatchedTransport
        {
            HiddenApis = isCurrentMilena ? [] : [Protocol.ApiKey.PauseCommits],
            Asking = (_, request) =>
            {
                if (request is Protocol.FetchRequest fetch && emptyFetches > 0)
                {
                    emptyFetches--;
                    fetch.Topics[0].Partitions[0].FetchOffset = 1;
                    fetch.MaxWaitMs = 0;
                }
            },
        };
        await using var client = MilenaClient.Connect(transport, clusters.Source.BootstrapServers);
        var description = await client.Admin.DescribeTopicAsync(topic);
        var link = new PartitionLink(client, description, partition: 0, connectionSet: -1) { IsTiered = !isCurrentMilena };

        Assert.NotNull(await link.FindBatchAtAsync(0, Wait.Token()));

        emptyFetches = 2;
        var error = await Assert.ThrowsAsync<ClientException>(() => link.FindBatchAtAsync(0, Wait.Token()));
        Assert.Equal(ErrorCode.OffsetNotAvailable, error.Code);
    }
}
