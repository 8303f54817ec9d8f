using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>An application with one result for each record.</summary>
/// <remarks>
/// A record may be processed twice only after a forced cutover, and only if it was processed after the last full sync.
/// </remarks>
internal abstract class RecordProcessor(string name, Deployment deployment) : Application(name, deployment)
{
    private readonly HashSet<int> _processedBeforeLastSync = [];
    private readonly HashSet<int> _repeatable = [];

    /// <summary>The ids that need a result.</summary>
    protected virtual IEnumerable<int> Expected => History.GetRecordsToProcess(Input).Select(record => record.Id);

    public override async Task MarkCopiedAsync() => _processedBeforeLastSync.UnionWith(await ReadResultsAsync());

    public override Task StartAtTargetAsync(bool isForced)
    {
        if (isForced)
        {
            _repeatable.UnionWith(Enumerable.Range(1, History.LastId).Except(_processedBeforeLastSync));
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

    /// <summary>Reads the IDs of the processed records from the active cluster or the external system.</summary>
    protected abstract Task<List<int>> ReadResultsAsync();

    protected virtual bool MayRepeat(int id) => _repeatable.Contains(id);

    protected async Task<List<int>> ReadOutputAsync() =>
        (await Deployment.Active.ReadCommittedAsync(Output)).ConvertAll(record => record.Id);

    /// <summary>
    /// Waits for the result of the last record of each partition. Skipped earlier records are detected later, by
    /// <see cref="CheckAsync"/>.
    /// </summary>
    protected async Task WhenLastRecordsAreProcessedAsync()
    {
        var last = (await Deployment.Active.ReadLastAsync(Input)).ConvertAll(record => record.Id);
        await Wait.UntilAsync(
            async () => last.Except(await ReadResultsAsync()).ToList(), missing => missing.Count == 0,
            missing => $"{Name} has no result for {string.Join(", ", missing.Select(id => History[id]))}");
    }
}
