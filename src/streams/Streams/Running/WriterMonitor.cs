using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Reports to this instance's watermarks how far the writers of their topics are, and which writers are idle.</summary>
/// <remarks>
/// A task commits an offset, with its times, only after all output of the earlier records is written. So the order matters: fetch the group's offsets
/// first, and then the end offsets. No requests are sent while no watermark holds anything back.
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

        var reading = new ConsumerOptions { ReadCommitted = setup.Reading.ReadCommitted };
        await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(null, reading);
        var ofWriters = new UnreadRecords(consumer);
        var ofReaders = new UnreadRecords(consumer);
        while (true)
        {
            var held = await HeldWatermark.NextAsync(watermarks, setup.Options, stopping);
            if (held.Count == 0)
            {
                continue;
            }

            var committed = await setup.Client.Admin.ListGroupOffsetsAsync(setup.ApplicationId, stopping);
            var ends = await EndsAsync(stopping);
            var read = ends.ToDictionary(end => end.Key, end => (committed.GetValueOrDefault(end.Key).Offset, end.Value));
            var inputs = new Inputs(setup, committed, ends.Keys, await ofWriters.FindNoneAsync(read, stopping));
            held.RemoveAll(entry => !ends.ContainsKey(entry.Watermark.Partition));
            var taken = held.DistinctBy(entry => entry.Watermark.Partition)
                .ToDictionary(entry => entry.Watermark.Partition, entry => (entry.DoneOffset, ends[entry.Watermark.Partition]));
            var done = await ofReaders.FindNoneAsync(taken, stopping);
            foreach (var (watermark, latestMs, _) in held)
            {
                var (doneOffset, end) = taken[watermark.Partition];
                var times = inputs.TimesOf(watermark.Topic).Select(timeMs => timeMs == Idle ? latestMs : timeMs);
                watermark.Update(new WriterTimes(done.Contains(watermark.Partition) ? doneOffset : end, [.. times]));
            }
        }
    }

    /// <summary>The end offsets of all timed topics and of the topics that feed them, as far as they exist.</summary>
    private async Task<Dictionary<TopicPartition, long>> EndsAsync(CancellationToken cancellation)
    {
        var admin = setup.Client.Admin;
        var own = setup.TimedTopics.Select(topic => setup.Names.Of(topic.Name)).ToHashSet();
        var feeds = setup.TimedTopics.SelectMany(topic => topic.Feeds).ToList();
        var names = feeds.Exists(source => source.Pattern is not null)
            ? (await admin.ListTopicsAsync(cancellation: cancellation)).Select(topic => topic.Name)
                .Where(name => feeds.Exists(source => source.Reads(name, setup.Names)))
            : feeds.SelectMany(source => source.Topics).Select(setup.Names.Of);
        return await TopicEnds.FindAsync(setup, names.Union(own), own.Contains, cancellation);
    }

    /// <summary>A snapshot of the writers' input partitions.</summary>
    /// <param name="drained">The partitions that have no record at or after the committed offset.</param>
    private sealed class Inputs(
        ApplicationSetup setup, IReadOnlyDictionary<TopicPartition, CommittedOffset> committed, IEnumerable<TopicPartition> all,
        HashSet<TopicPartition> drained)
    {
        private readonly Dictionary<int, long[]> _times = [];

        /// <returns>The time of each writer, indexed by partition number; <see cref="Idle"/> for a writer without pending input.</returns>
        public long[] TimesOf(TimedTopic topic)
        {
            if (!_times.TryGetValue(topic.Number, out var times))
            {
                var feeds = all.Where(partition => topic.Feeds.Any(source => source.Reads(partition.Topic, setup.Names)))
                    .ToLookup(partition => partition.Partition);
                var writers = Enumerable.Range(0, Math.Max(1, feeds.Count));
                _times[topic.Number] = times = [.. writers.Select(writer => feeds[writer].Select(TimeOf).DefaultIfEmpty(Idle).Min())];
            }

            return times;
        }

        private long TimeOf(TopicPartition partition)
        {
            var timed = setup.TimedTopics.FirstOrDefault(topic => setup.Names.Of(topic.Name) == partition.Topic);
            var metadata = committed.TryGetValue(partition, out var position) ? position.Metadata : "";
            var (reachedMs, latestMs) = TaskTimes.Reached(metadata, timed?.Name);
            if (!drained.Contains(partition))
            {
                return reachedMs;
            }

            // A task in the middle of a chain has reached the time of its own writers, unless it still holds back results.
            return timed is null ? Idle : Math.Min(reachedMs < latestMs ? reachedMs : Idle, TimesOf(timed).Min());
        }
    }
}
