using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>An application with one result for each record.</summary>
/// <remarks>
/// Only a forced switch may repeat a record, and only one that was processed after the mirror last had everything.
/// </remarks>
internal abstract class RecordProcessor(string name, Deployment deployment) : Application(name, deployment)
{
    private readonly HashSet<int> _copied = [];
    private readonly HashSet<int> _repeatable = [];

    /// <summary>The ids that need a result.</summary>
    protected virtual IEnumerable<int> Expected => History.ToProcess(Input).Select(record => record.Id);

    public override async Task MarkCopiedAsync() => _copied.UnionWith(await ReadResultsAsync());

    public override Task StartAtTargetAsync(bool isForced)
    {
        if (isForced)
        {
            _repeatable.UnionWith(Enumerable.Range(1, History.LastId).Except(_copied));
        }

        return Task.CompletedTask;
    }

    public override async Task CheckAsync()
    {
        var results = await ReadResultsAsync();
        History.EveryRecordIsProcessed(Name, Expected, results);
        History.NoRecordIsProcessedTwice(Name, results, MayRepeat);
        History.NoAbortedRecordIsProcessed(Name, results);
    }

    /// <summary>The record ids of its results, as the active cluster or the world outside has them.</summary>
    protected abstract Task<List<int>> ReadResultsAsync();

    protected virtual bool MayRepeat(int id) => _repeatable.Contains(id);

    protected async Task<List<int>> ReadOutputAsync() =>
        (await Deployment.Active.ReadCommittedAsync(Output)).ConvertAll(record => record.Id);

    /// <summary>
    /// Waits for the result of the last record of each partition. Whether earlier ones were skipped is for the
    /// invariants to say.
    /// </summary>
    protected async Task WhenLastRecordsAreProcessedAsync()
    {
        var last = (await Deployment.Active.ReadLastAsync(Input)).ConvertAll(record => record.Id);
        await Wait.UntilAsync(
            async () => last.Except(await ReadResultsAsync()).ToList(), missing => missing.Count == 0,
            missing => $"{Name} has no result for {string.Join(", ", missing.Select(id => History[id]))}");
    }
}
