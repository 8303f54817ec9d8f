using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Back;

[Collection(TwoClusters.Name)]
public sealed class ReplayTests(TwoClusters clusters)
{
    private readonly Replays _replays = new(clusters.Own.Client, clusters.Source.BootstrapServers);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Batches_and_overlapping_transactions_keep_their_offsets_and_bytes(bool hasEpochs) =>
        _replays.OfMixedBatchesAsync($"replay-mixed-{hasEpochs}", hasEpochs);

    [Fact]
    public Task A_new_supervisor_goes_on_wherever_the_last_one_has_died() =>
        _replays.BySupervisorsThatDieAfterEachWriteAsync("replay-dying");

    [Fact]
    public Task Three_supervisors_at_once_write_everything_once() =>
        _replays.BySupervisorsThatOverlapAsync("replay-overlap", rounds: 3);

    [Fact]
    public Task A_transaction_that_the_source_has_aborted_stops_the_replay_and_is_named() =>
        _replays.OfATransactionThatTheSourceAbortsAsync("replay-aborted");

    [Fact]
    public async Task Transactions_whose_records_are_gone_here_keep_their_outcomes_on_the_source()
    {
        foreach (var seed in TestProfile.Seeds(usual: 1, nightly: 30))
        {
            await _replays.OfALogThatLosesWhatHasFlowedBackAsync($"replay-gone-{seed}", seed);
        }
    }

    [Fact]
    public Task Offsets_that_compaction_has_removed_are_filled_with_markers() =>
        _replays.OfACompactedLogAsync("replay-compacted", hasEpochs: true);
}
