using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Decides whether an application without committed offsets may read its input from the start.</summary>
/// <remarks>
/// Changelog records have the timestamps of their input. If all input is newer than the state, as after retention or
/// in a recreated topic, then nothing is counted twice.
/// </remarks>
internal sealed class MissingOffsetsCheck(ApplicationSetup setup, ApplicationLogs logs)
{
    /// <returns>Null if the application may start.</returns>
    public async Task<StreamsException?> FindProblemAsync(CancellationToken cancellation)
    {
        var steps = FindAccumulatingSteps();
        var stores = steps.SelectMany(GetOwnStores);
        var changelogs = logs.GetPartitions(stores.Select(setup.Names.GetChangelogTopic));
        if (changelogs.TrueForAll(partition => logs.Ends[partition] == 0))
        {
            return null;
        }

        var sources = FindRereadSources(steps);
        var firstInputs = await logs.FindFirstRecordsAsync(GetInputs(sources), _ => (0, long.MaxValue), cancellation);
        if (firstInputs.Count == 0)
        {
            return null;
        }

        var firstInputTime = firstInputs.Values.Min();
        var hasOtherTimes = sources.Exists(source => source.ExtractsTimes);
        var since = hasOtherTimes ? OffsetSpec.Earliest : OffsetSpec.At(firstInputTime);
        var starts = await setup.Client.Admin.ListOffsetsAsync(
            changelogs.ToDictionary(partition => partition, _ => since), cancellation: cancellation);

        // The search by time also finds transaction markers, which have the broker's time and precede older changes.
        var hasLaterChange = await logs.ContainsRecordAsync(
            changelogs,
            partition => (starts[partition].Offset ?? long.MaxValue, long.MaxValue),
            change => hasOtherTimes || change.Timestamp >= firstInputTime,
            cancellation);
        if (!hasLaterChange)
        {
            return null;
        }

        return StateAdvice.CreateMissingOffsetsError(setup, firstInputs.Keys.Select(input => input.Topic).Distinct());
    }

    /// <summary>
    /// Commits where one partition begins. Without transactions, state is written before the first commit, and would
    /// otherwise look as if its offsets were lost.
    /// </summary>
    public async Task CommitStartAsync(CancellationToken cancellation)
    {
        var start = GetInputs(FindRereadSources(FindAccumulatingSteps()))
            .Take(1)
            .ToDictionary(partition => partition, partition => logs.Starts[partition]);
        var results = await setup.Client.Admin.AlterGroupOffsetsAsync(setup.ApplicationId, start, cancellation);

        // A group with members refuses the commit. Its first member has made it before joining.
        if (results.Errors.Values.FirstOrDefault(error => !IsRefusedByActiveGroup(error.Code)) is { } failure)
        {
            throw failure;
        }
    }

    private static bool IsRefusedByActiveGroup(ErrorCode code) => code is ErrorCode.UnknownMemberId
        or ErrorCode.IllegalGeneration or ErrorCode.RebalanceInProgress or ErrorCode.NonEmptyGroup;

    /// <summary>The steps that write the records of a stream into a store.</summary>
    private List<NodeDefinition> FindAccumulatingSteps() =>
        [.. setup.Topology.Nodes.Where(step => GetOwnStores(step).Any() && FindSources([step]).Any(IsInputStream))];

    /// <summary>The stores that the step is the first to use. Later steps, such as joins, only read them.</summary>
    private IEnumerable<string> GetOwnStores(NodeDefinition step) =>
        step.Stores.Where(store => setup.Topology.Nodes.First(node => node.Stores.Contains(store)) == step);

    private bool IsInputStream(SourceDefinition source) =>
        source is { IsTable: false, IsGlobal: false } && !source.Topics.Any(setup.Topology.InternalTopics.ContainsKey);

    private List<SourceDefinition> FindRereadSources(List<NodeDefinition> steps) =>
    [
        .. FindSources(steps).Where(
            source => !source.IsTable && (source.OffsetReset ?? setup.Options.OffsetReset) == OffsetReset.Earliest),
    ];

    private IEnumerable<SourceDefinition> FindSources(IEnumerable<NodeDefinition> steps) =>
        TimedTopic.FindReachable(steps, GetPredecessors).OfType<SourceDefinition>();

    private IEnumerable<NodeDefinition> GetPredecessors(NodeDefinition step) => step is SourceDefinition source
        ? setup.Topology.Nodes.OfType<SinkDefinition>().Where(sink => source.Topics.Contains(sink.Topic))
        : step.Parents;

    private IEnumerable<TopicPartition> GetInputs(List<SourceDefinition> sources) =>
        logs.Ends.Keys.Where(partition => sources.Exists(source => source.Reads(partition.Topic, setup.Names)));
}
