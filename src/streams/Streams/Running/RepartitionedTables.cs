using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Finds how far a join must read its repartitioned tables to have the rows before a record.</summary>
/// <remarks>One call at a time.</remarks>
internal sealed class RepartitionedTables
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly ApplicationSetup _setup;
    private readonly List<string> _sourceTopics;

    /// <summary>Offsets of the tables' own topics. The rows below them are within <see cref="_tableEnds"/>.</summary>
    private Dictionary<TopicPartition, long> _sourceEnds = [];
    private Dictionary<TopicPartition, long> _tableEnds = [];

    /// <param name="localTopics">As <see cref="StreamsOptions.AwaitedTables"/>.</param>
    public RepartitionedTables(ApplicationSetup setup, IReadOnlyCollection<string> localTopics)
    {
        _setup = setup;
        var sinks = setup.Topology.Nodes.OfType<SinkDefinition>().Where(sink => localTopics.Contains(sink.Topic));
        _sourceTopics = [.. ResolveTopics(TimedTopic.FindFeedingSources(sinks)).Distinct()];
        Topics = localTopics.Select(setup.Names.ResolveTopic).ToHashSet();
        WaitingTopics = setup.Subtopologies.Select(subtopology => ResolveTopics(subtopology.Sources).ToList())
            .Where(Topics.Overlaps)
            .SelectMany(topics => topics.Except(Topics))
            .ToHashSet();

        IEnumerable<string> ResolveTopics(IEnumerable<SourceDefinition> sources) =>
            sources.SelectMany(source => source.Topics).Select(setup.Names.ResolveTopic);
    }

    /// <summary>The repartition topics of the tables.</summary>
    public IReadOnlySet<string> Topics { get; }

    /// <summary>The other topics that the tasks of the joins read.</summary>
    public IReadOnlySet<string> WaitingTopics { get; }

    /// <returns>
    /// End offsets of <see cref="WaitingTopics"/> and <see cref="Topics"/>. The latter include each row that was
    /// written before a record within the former.
    /// </returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<Dictionary<TopicPartition, long>> FindEndsAsync(CancellationToken cancellation)
    {
        // Each request must follow the previous one.
        var streamEnds = await TopicEnds.FindAsync(_setup, WaitingTopics, isAwaited: _ => true, cancellation);
        var sourceEnds = await TopicEnds.FindAsync(_setup, _sourceTopics, isAwaited: _ => false, cancellation);
        if (sourceEnds.Except(_sourceEnds).Any())
        {
            await WaitUntilCommittedAsync(sourceEnds, cancellation);
            _tableEnds = await TopicEnds.FindAsync(_setup, Topics, isAwaited: _ => true, cancellation);
            _sourceEnds = sourceEnds;
        }

        return streamEnds.Concat(_tableEnds).ToDictionary();
    }

    /// <summary>Polls, because tasks of other instances may read these partitions.</summary>
    private async Task WaitUntilCommittedAsync(Dictionary<TopicPartition, long> ends, CancellationToken cancellation)
    {
        await using var consumer =
            _setup.Client.CreateConsumer<byte[], byte[]>(group: null, _setup.SourceConsumerOptions);
        var unread = new UnreadRecords(consumer);
        var pending = ends.Except(_sourceEnds).ToDictionary();
        while (true)
        {
            var committed = await _setup.Client.Admin.ListGroupOffsetsAsync(_setup.ApplicationId, cancellation);
            var ranges = pending.ToDictionary(
                end => end.Key, end => (committed.GetValueOrDefault(end.Key).Offset, end.Value));
            foreach (var drained in await unread.FindDrainedPartitionsAsync(ranges, cancellation))
            {
                pending.Remove(drained);
            }

            if (pending.Count == 0)
            {
                return;
            }

            await Task.Delay(PollInterval, _setup.Options.Time, cancellation);
        }
    }
}
