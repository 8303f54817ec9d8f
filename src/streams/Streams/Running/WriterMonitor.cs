using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Tracks the writers of this application's timed topics (its upstream tasks), and reports to this instance's
/// watermarks which time each writer has reached, or that it is idle.
/// </summary>
/// <remarks>
/// A task commits an offset, with its times, only after all output of the earlier records is written. So the order
/// matters: fetch the group's offsets first, and then the end offsets. No requests are sent while no watermark holds
/// anything back.
/// </remarks>
/// <param name="watermarks">The watermarks that the running tasks have for internal topics.</param>
internal sealed class WriterMonitor(ApplicationSetup setup, Func<IEnumerable<Watermark>> watermarks)
{
    private const long Idle = long.MaxValue;

    /// <summary>Watches until it is cancelled.</summary>
    /// <exception cref="ClientException">The cluster does not respond. Windows stay open meanwhile.</exception>
    public async Task RunAsync(CancellationToken stopping)
    {
        if (setup.TimedTopics.All(topic => topic.Sink is null))
        {
            return;
        }

        var consumerOptions = new ConsumerOptions { ReadCommitted = setup.SourceConsumerOptions.ReadCommitted };
        await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(group: null, consumerOptions);
        var writerProbe = new UnreadRecords(consumer);
        var readerProbe = new UnreadRecords(consumer);
        while (true)
        {
            var stalled = await HeldWatermark.WaitForStalledAsync(watermarks, setup.Options, stopping);
            if (stalled.Count == 0)
            {
                continue;
            }

            var committed = await setup.Client.Admin.ListGroupOffsetsAsync(setup.ApplicationId, stopping);
            var ends = await FetchEndOffsetsAsync(stopping);
            var writerRanges = ends.ToDictionary(
                end => end.Key, end => (committed.GetValueOrDefault(end.Key).Offset, end.Value));
            var drainedByWriters = await writerProbe.FindDrainedPartitionsAsync(writerRanges, stopping);
            var inputs = new Inputs(setup, committed, ends.Keys, drainedByWriters);

            stalled.RemoveAll(entry => !ends.ContainsKey(entry.Watermark.Partition));
            var readerRanges = stalled.DistinctBy(entry => entry.Watermark.Partition)
                .ToDictionary(
                    entry => entry.Watermark.Partition, entry => (entry.DoneOffset, ends[entry.Watermark.Partition]));
            var drainedByReaders = await readerProbe.FindDrainedPartitionsAsync(readerRanges, stopping);
            foreach (var (watermark, latestMs, _) in stalled)
            {
                var (doneOffset, end) = readerRanges[watermark.Partition];
                var times = inputs.GetWriterTimes(watermark.Topic).Select(timeMs => timeMs == Idle ? latestMs : timeMs);
                var appliesAtOffset = drainedByReaders.Contains(watermark.Partition) ? doneOffset : end;
                watermark.AddReport(new WriterTimes(appliesAtOffset, [.. times]));
            }
        }
    }

    /// <summary>The end offsets of all timed topics and of the topics that feed them, as far as they exist.</summary>
    private async Task<Dictionary<TopicPartition, long>> FetchEndOffsetsAsync(CancellationToken cancellation)
    {
        var admin = setup.Client.Admin;
        var timedTopics = setup.TimedTopics.Select(topic => setup.Names.ResolveTopic(topic.Name)).ToHashSet();
        var feeds = setup.TimedTopics.SelectMany(topic => topic.Feeds).ToList();
        IEnumerable<string> names;
        if (feeds.Exists(source => source.Pattern is not null))
        {
            var allTopics = await admin.ListTopicsAsync(cancellation: cancellation);
            names = allTopics.Select(topic => topic.Name)
                .Where(name => feeds.Exists(source => source.Reads(name, setup.Names)));
        }
        else
        {
            names = feeds.SelectMany(source => source.Topics).Select(setup.Names.ResolveTopic);
        }

        return await TopicEnds.FindAsync(setup, names.Union(timedTopics), timedTopics.Contains, cancellation);
    }

    /// <summary>A snapshot of the writers' input partitions.</summary>
    /// <param name="drained">The partitions that have no record at or after the committed offset.</param>
    private sealed class Inputs(
        ApplicationSetup setup,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> committed,
        IEnumerable<TopicPartition> partitions,
        HashSet<TopicPartition> drained)
    {
        private readonly Dictionary<int, long[]> _timesByTopic = [];

        /// <returns>
        /// The time of each writer, indexed by partition number; <see cref="Idle"/> for a writer without pending input.
        /// </returns>
        public long[] GetWriterTimes(TimedTopic topic)
        {
            if (!_timesByTopic.TryGetValue(topic.Number, out var times))
            {
                var feeds = partitions.Where(
                    partition => topic.Feeds.Any(source => source.Reads(partition.Topic, setup.Names)))
                    .ToLookup(partition => partition.Partition);
                times = new long[Math.Max(1, feeds.Count)];
                for (var writer = 0; writer < times.Length; writer++)
                {
                    times[writer] = feeds[writer].Select(GetInputTime).DefaultIfEmpty(Idle).Min();
                }

                _timesByTopic[topic.Number] = times;
            }

            return times;
        }

        private long GetInputTime(TopicPartition partition)
        {
            var timedTopic = setup.TimedTopics.FirstOrDefault(
                topic => setup.Names.ResolveTopic(topic.Name) == partition.Topic);
            var metadata = committed.TryGetValue(partition, out var position) ? position.Metadata : "";
            var (reachedMs, latestMs) = TaskTimes.ReadReachedTimes(metadata, timedTopic?.Name);
            if (!drained.Contains(partition))
            {
                return reachedMs;
            }

            if (timedTopic is null)
            {
                return Idle;
            }

            // A task in the middle of a chain has reached the time of its own writers, unless it still holds back
            // results.
            var upstreamMs = GetWriterTimes(timedTopic).Min();
            var holdsBackResults = reachedMs < latestMs;
            return holdsBackResults ? Math.Min(reachedMs, upstreamMs) : upstreamMs;
        }
    }
}
