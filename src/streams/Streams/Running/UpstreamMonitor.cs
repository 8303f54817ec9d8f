using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Tracks the progress of upstream applications, and reports it to this instance's watermarks.</summary>
/// <remarks>
/// Records of other applications have no <see cref="Origin"/> header, so progress is derived from the offsets that
/// those applications commit. As in <see cref="WriterMonitor"/>, committed offsets are fetched before end offsets, and
/// requests are sent only while a watermark is behind its task.
/// </remarks>
/// <param name="watermarks">
/// The watermarks that the running tasks have for the topics of <see cref="StreamsOptions.Upstream"/>.
/// </param>
internal sealed class UpstreamMonitor(ApplicationSetup setup, Func<IEnumerable<Watermark>> watermarks)
{
    /// <summary>Watches until it is cancelled.</summary>
    /// <exception cref="ClientException">The cluster does not respond. Windows stay open meanwhile.</exception>
    public async Task RunAsync(CancellationToken stopping)
    {
        if (setup.Options.Upstream is not { Topics.Count: > 0 } upstream)
        {
            return;
        }

        await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(
            group: null, setup.SourceConsumerOptions);
        await using var lookahead = new Lookahead(setup.Client, setup.SourceConsumerOptions);
        var probesByGroup = new Dictionary<string, UnreadRecords>();
        var times = new UpstreamTimes();
        while (true)
        {
            var stalled = await HeldWatermark.WaitForStalledAsync(watermarks, setup.Options, stopping);
            if (stalled.Count == 0)
            {
                continue;
            }

            // Find the time that the writers of each topic have reached.
            var graph = new UpstreamGraph(upstream, setup.ApplicationId);
            var topics = upstream.Topics.Keys.ToDictionary(
                topic => topic, topic => graph.Add(topic, !HasTimestampExtractor(topic)));
            var inputs = graph.Topics.SelectMany(topic => topic.Inputs)
                .ToLookup(input => input.ApplicationId, input => input.Topic.Name);
            probesByGroup = inputs.Select(group => group.Key).Append(setup.ApplicationId)
                .ToDictionary(
                    group => group, group => probesByGroup.GetValueOrDefault(group) ?? new UnreadRecords(consumer));
            var (positions, ends) = await FetchPositionsAsync(graph, inputs, probesByGroup, stopping);
            var idleMs = stalled.Max(entry => entry.LatestMs);
            var reachedTimes = times.Advance(
                graph.Topics, input => positions[(input.ApplicationId, input.Topic.Name)], idleMs);

            // Find what this instance's tasks have yet to read.
            var backlogs = stalled
                .Where(entry => ends.ContainsKey(entry.Watermark.Partition))
                .DistinctBy(entry => entry.Watermark.Partition)
                .Select(entry => (Held: entry, EndOffset: ends[entry.Watermark.Partition]))
                .ToList();
            var ranges = backlogs.ToDictionary(
                backlog => backlog.Held.Watermark.Partition, backlog => (backlog.Held.DoneOffset, backlog.EndOffset));
            var drained = await probesByGroup[setup.ApplicationId].FindDrainedPartitionsAsync(ranges, stopping);
            var timedByRecords = backlogs.Where(backlog => upstream.Topics[backlog.Held.Watermark.Topic.Name]);
            var earliestUnread = await lookahead.FindEarliestAsync(timedByRecords, stopping);

            foreach (var (entry, endOffset) in backlogs)
            {
                var watermark = entry.Watermark;
                var timeMs = Math.Min(reachedTimes[topics[watermark.Topic.Name]], entry.LatestMs);
                if (earliestUnread.TryGetValue(watermark, out var earliestMs))
                {
                    // No unread record is earlier, so this time applies before the task has read its backlog.
                    watermark.AddReport(new WriterTimes(entry.DoneOffset, [Math.Min(timeMs, earliestMs)]));
                }

                var appliesAtOffset = drained.Contains(watermark.Partition) ? entry.DoneOffset : endOffset;
                watermark.AddReport(new WriterTimes(appliesAtOffset, [timeMs]));
            }
        }
    }

    private bool HasTimestampExtractor(string topic) =>
        setup.Topology.Nodes.OfType<SourceDefinition>()
            .Any(source => source.ExtractsTimes && source.Topics.Contains(topic));

    /// <param name="inputs">The topics that each application reads.</param>
    private async Task<(ILookup<(string ApplicationId, string Topic), UpstreamPosition> Positions, Dictionary<TopicPartition, long> Ends)> FetchPositionsAsync(
        UpstreamGraph graph,
        ILookup<string, string> inputs,
        Dictionary<string, UnreadRecords> probesByGroup,
        CancellationToken cancellation)
    {
        var committed = new Dictionary<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>>();
        foreach (var group in inputs)
        {
            committed[group.Key] = await setup.Client.Admin.ListGroupOffsetsAsync(group.Key, cancellation);
        }

        var written = graph.Topics.Where(topic => topic.IsWritten).Select(topic => topic.Name).ToHashSet();
        var ends = await TopicEnds.FindAsync(
            setup, graph.Topics.Select(topic => topic.Name).Distinct(), written.Contains, cancellation);
        var positions = new List<(string ApplicationId, UpstreamPosition Position)>();
        foreach (var (group, offsets) in committed)
        {
            var ranges = ends.Where(end => inputs[group].Contains(end.Key.Topic))
                .ToDictionary(end => end.Key, end => (From: offsets.GetValueOrDefault(end.Key).Offset, End: end.Value));
            var drained = await probesByGroup[group].FindDrainedPartitionsAsync(ranges, cancellation);
            foreach (var (partition, (from, end)) in ranges)
            {
                var metadata = offsets.TryGetValue(partition, out var position) ? position.Metadata : "";
                var offset = drained.Contains(partition) ? end : from;
                positions.Add((group, new UpstreamPosition(partition, offset, end, metadata)));
            }
        }

        return (positions.ToLookup(
            entry => (entry.ApplicationId, entry.Position.Partition.Topic), entry => entry.Position),
            ends);
    }
}
