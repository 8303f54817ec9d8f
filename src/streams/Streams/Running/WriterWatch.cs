using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Tells the watermarks of this instance how far the writers of their topics are, and which of them have nothing left to read.</summary>
/// <remarks>
/// A task commits an offset, with its times, when all is written that follows from the records before it. So the order of the questions matters:
/// first the group's offsets, then the ends of the topics. Nothing is asked while no watermark holds anything back.
/// </remarks>
/// <param name="watermarks">Those of the tasks that run now.</param>
internal sealed class WriterWatch(ApplicationSetup setup, Func<IEnumerable<Watermark>> watermarks)
{
    private const long Idle = long.MaxValue;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(300);

    /// <summary>Watches until it is cancelled.</summary>
    /// <exception cref="ClientException">The cluster does not answer. Windows stay open meanwhile.</exception>
    public async Task RunAsync(CancellationToken stopping)
    {
        if (setup.TimedTopics.Count == 0)
        {
            return;
        }

        var reading = new ConsumerOptions { ReadCommitted = setup.Reading.ReadCommitted };
        await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(null, reading);
        var (ofWriters, ofReaders) = (new UnreadRecords(consumer), new UnreadRecords(consumer));
        while (true)
        {
            // An idle writer counts as having reached the time that the task had before: records that came since may have come for that writer too.
            var before = watermarks().Select(one => (Watermark: one, one.Held?.LatestMs)).Where(one => one.LatestMs is not null).ToList();
            await Task.Delay(setup.Options.MaxTaskIdle > Interval ? setup.Options.MaxTaskIdle : Interval, setup.Options.Time, stopping);
            var held = before.Select(one => (one.Watermark, one.LatestMs, one.Watermark.Held?.DoneOffset))
                .Where(one => one.DoneOffset is not null).ToList();
            if (held.Count == 0)
            {
                continue;
            }

            var committed = await setup.Client.Admin.ListGroupOffsetsAsync(setup.ApplicationId, stopping);
            var ends = await EndsAsync(stopping);
            var read = ends.ToDictionary(end => end.Key, end => (committed.GetValueOrDefault(end.Key).Offset, end.Value));
            var inputs = new Inputs(setup, committed, ends.Keys, await ofWriters.FindNoneAsync(read, stopping));
            held.RemoveAll(one => !ends.ContainsKey(one.Watermark.Partition));
            var taken = held.DistinctBy(one => one.Watermark.Partition)
                .ToDictionary(one => one.Watermark.Partition, one => (one.DoneOffset!.Value, ends[one.Watermark.Partition]));
            var done = await ofReaders.FindNoneAsync(taken, stopping);
            foreach (var (watermark, latestMs, _) in held)
            {
                var (doneOffset, end) = taken[watermark.Partition];
                var times = inputs.TimesOf(watermark.Topic).Select(timeMs => timeMs == Idle ? latestMs!.Value : timeMs);
                watermark.Tell(new WriterTimes(done.Contains(watermark.Partition) ? doneOffset : end, [.. times]));
            }
        }
    }

    /// <summary>Of all timed topics and the topics that feed them, as far as they exist.</summary>
    private async Task<Dictionary<TopicPartition, long>> EndsAsync(CancellationToken cancellation)
    {
        var admin = setup.Client.Admin;
        var own = setup.TimedTopics.Select(topic => setup.Names.Of(topic.Name)).ToHashSet();
        var feeds = setup.TimedTopics.SelectMany(topic => topic.Feeds).ToList();
        var names = feeds.Exists(source => source.Pattern is not null)
            ? (await admin.ListTopicsAsync(cancellation: cancellation)).Select(topic => topic.Name)
                .Where(name => feeds.Exists(source => source.Reads(name, setup.Names)))
            : feeds.SelectMany(source => source.Topics).Select(setup.Names.Of);
        var topics = await admin.DescribeTopicsAsync([.. names.Union(own)], cancellation: cancellation);
        if (topics.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition) is { } refused)
        {
            throw refused;
        }

        var ends = new Dictionary<TopicPartition, long>();
        var partitions =
            topics.Values.SelectMany(topic => topic.Value.Partitions.Select(partition => new TopicPartition(topic.Key, partition.Partition)));
        // In the application's own topics, the markers of a transaction may come later than its offsets. Others' open transactions hold nothing back.
        foreach (var kind in partitions.GroupBy(partition => setup.Reading.ReadCommitted && !own.Contains(partition.Topic)))
        {
            var found = await admin.ListOffsetsAsync(kind.ToDictionary(partition => partition, _ => OffsetSpec.Latest), kind.Key, cancellation);
            foreach (var partition in kind)
            {
                ends[partition] = found[partition].Offset ?? 0;
            }
        }

        return ends;
    }

    /// <summary>What the writers read, as it was at one moment.</summary>
    /// <param name="drained">The partitions that have no record behind the group's offset.</param>
    private sealed class Inputs(
        ApplicationSetup setup, IReadOnlyDictionary<TopicPartition, CommittedOffset> committed, IEnumerable<TopicPartition> all,
        HashSet<TopicPartition> drained)
    {
        private readonly Dictionary<int, long[]> _times = [];

        /// <returns>By the writers' partitions; <see cref="Idle"/> for one to which no record is on its way.</returns>
        public long[] TimesOf(TimedTopic topic)
        {
            if (!_times.TryGetValue(topic.Number, out var times))
            {
                var feeds = all.Where(one => topic.Feeds.Any(source => source.Reads(one.Topic, setup.Names))).ToLookup(one => one.Partition);
                var writers = Enumerable.Range(0, Math.Max(1, feeds.Count));
                _times[topic.Number] = times = [.. writers.Select(writer => feeds[writer].Select(TimeOf).DefaultIfEmpty(Idle).Min())];
            }

            return times;
        }

        private long TimeOf(TopicPartition partition)
        {
            var timed = setup.TimedTopics.FirstOrDefault(topic => setup.Names.Of(topic.Name) == partition.Topic);
            var (reachedMs, latestMs) = TaskTimes.Reached(committed.TryGetValue(partition, out var position) ? position.Metadata : "", timed);
            if (!drained.Contains(partition))
            {
                return reachedMs;
            }

            // A task in the middle of a chain is as far as its own writers, unless it still holds results back.
            return timed is null ? Idle : Math.Min(reachedMs < latestMs ? reachedMs : Idle, TimesOf(timed).Min());
        }
    }
}
