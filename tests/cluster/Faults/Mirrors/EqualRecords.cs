using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Faults.Mirrors;

/// <summary>
/// Has Kafka's Java client write records of all kinds to the source, mirrors them, and compares both clusters in three
/// ways.
/// </summary>
internal sealed class EqualRecords(FaultsOptions options, Site source, Site own, Action<string> print)
{
    private const string Compacted = "compacted";
    private const string Trimmed = "trimmed";

    private static readonly Dictionary<string, Dictionary<string, string>> Topics = new()
    {
        ["plain"] = new() { ["segment.bytes"] = "16777216" },
        ["stamped"] = new() { ["message.timestamp.type"] = "LogAppendTime" },
        [Trimmed] = new() { ["segment.bytes"] = "1048576" },
        [Compacted] = new()
        {
            ["cleanup.policy"] = "compact",
            ["segment.ms"] = "500",
            ["min.cleanable.dirty.ratio"] = "0.01",
        },
    };

    private IEnumerable<TopicPartition> Partitions =>
        from topic in Topics.Keys
        from partition in Enumerable.Range(0, options.Partitions)
        select new TopicPartition(
            topic, partition);

    /// <summary>
    /// Half of the records are there before the mirror, compacted or partly deleted. The others come while it follows.
    /// </summary>
    /// <returns>What differs.</returns>
    public async Task<IReadOnlyList<string>> RunAsync()
    {
        foreach (var (topic, settings) in Topics)
        {
            await source.Client.Admin.CreateTopicAsync(topic, options.Partitions, configs: settings);
        }

        FillSource(options.Seed, options.Records / 2);
        await CompactAsync();
        foreach (var (partition, end) in (await source.OffsetsAsync(Trimmed, OffsetSpec.Latest)).Index())
        {
            await source.Client.Admin.DeleteRecordsAsync(new TopicPartition(Trimmed, partition), end / 2);
        }

        await own.StartMirrorAsync(source, [.. Topics.Keys], print);
        FillSource(options.Seed + 1, options.Records - (options.Records / 2));
        var starts = new Dictionary<string, long>();
        foreach (var topic in Topics.Keys)
        {
            await AwaitMarkersAsync(topic);
            await own.FollowAsync(source, topic);
            foreach (var (partition, start) in (await source.OffsetsAsync(topic, OffsetSpec.Earliest)).Index())
            {
                starts[$"{topic}-{partition}"] = start;
            }
        }

        own.WaitUntilAllInSync(Topics.Keys);
        List<string?> differences = [await CompareCommittedAsync()];
        source.Stop();
        own.Stop();
        differences.AddRange(CompareBatches(starts));
        differences.Add(CompareDumps(starts));
        return [.. differences.OfType<string>()];
    }

    private void FillSource(int seed, int records)
    {
        using var java = JavaProgram.Client(["fill", source.Bootstrap, $"{seed}", $"{records}", .. Topics.Keys]);
        _ = java.Lines().Count();
        java.Finish();
        print($"{records} records are written to the source");
    }

    /// <summary>
    /// The cleaners of two clusters work at different times. So the source's cleans first, and then both are held back.
    /// </summary>
    private async Task CompactAsync()
    {
        // A segment is closed by a record that comes later than segment.ms after its first.
        await Task.Delay(TimeSpan.FromSeconds(1));
        for (var partition = 0; partition < options.Partitions; partition++)
        {
            await source.Client.Producer.SendAsync(Compacted, [0], [0], partition: partition);
        }

        Wait.Until(
            () => Enumerable.Range(0, options.Partitions).All(HasGaps),
            Site.Timeout,
            () => "the source has compacted each partition");
        await source.Client.Admin.AlterConfigAsync(
            ConfigResource.Topic(Compacted), "min.compaction.lag.ms", "86400000");
        await source.Client.Admin.AlterConfigAsync(ConfigResource.Topic(Compacted), "segment.ms", "86400000");
        // No request tells whether a cleaning is under way; a restart ends it.
        source.KillAndStart(new Random(options.Seed), print);

        bool HasGaps(int partition)
        {
            try
            {
                var batches = LogComparison.BatchesOf(source.FoldersOf(Compacted, partition)[0], 0)
                    .Select(batch => batch.Header)
                    .ToList();
                return batches.Count > 0 && batches.Sum(batch => batch.RecordCount) < batches[^1].NextOffset;
            }
            catch (FileNotFoundException)
            {
                // The cleaner has just replaced the segment.
                return false;
            }
        }
    }

    /// <summary>A commit is acknowledged before its markers are written.</summary>
    private Task AwaitMarkersAsync(string topic) => Wait.UntilAsync(
        async () => (await source.Client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest, readCommitted: true))
            .Sum(pair => pair.Value.Offset)
            == (await source.OffsetsAsync(topic, OffsetSpec.Latest)).Sum(),
        () => $"all transactions in {topic} have ended");

    /// <summary>Equal bytes do not show that the mirror knows which transactions were aborted.</summary>
    private async Task<string?> CompareCommittedAsync()
    {
        var digests = await Task.WhenAll(new[] { source, own }.Select(site => Task.Run(() =>
        {
            using var java = JavaProgram.Client(["digest", site.Bootstrap, .. Topics.Keys]);
            var results = java.Results().ToList();
            java.Finish();
            return results;
        })));
        print(
            $"read_committed consumers have read {digests[0].Sum(words => long.Parse(words[1], null))} records of the source");
        return LabelDifference("committed records", LogComparison.FirstDifference(
            digests[0], digests[1], (one, other) => one.SequenceEqual(other), words => string.Join(' ', words)));
    }

    private List<string?> CompareBatches(Dictionary<string, long> starts)
    {
        List<string?> differences = [];
        List<RecordBatchHeader> headers = [];
        foreach (var (topic, partition) in Partitions)
        {
            var original = source.FoldersOf(topic, partition)[0];
            var start = starts[$"{topic}-{partition}"];
            headers.AddRange(LogComparison.BatchesOf(original, start).Select(batch => batch.Header));
            differences.AddRange(
                own.FoldersOf(topic, partition)
                    .Select(copy => LabelDifference(copy, LogComparison.CompareBatches(original, copy, start))));
        }

        var codecs = headers.Where(header => !header.IsControl)
            .CountBy(header => header.Codec)
            .OrderBy(pair => pair.Key)
            .ToList();
        print(
            $"{headers.Count} batches are compared with each replica: {string.Join(", ", codecs.Select(codec => $"{codec.Value} {codec.Key}"))}, "
                + $"{headers.Count(header => header.IsControl)} markers");
        return codecs.Count == Enum.GetValues<CompressionCodec>().Length
            ? differences
            : [.. differences, "some codecs were not written"];
    }

    private string? CompareDumps(Dictionary<string, long> starts)
    {
        using var original = StartLogDump(source);
        using var copy = StartLogDump(own);
        var lines = 0L;
        var difference = LogComparison.FirstDifference(
            LogComparison.Comparable(original.Lines(), starts).Select(Counted),
            LogComparison.Comparable(copy.Lines(), starts),
            (one, other) => one == other,
            line => line);
        if (difference is null)
        {
            original.Finish();
            copy.Finish();
        }

        print($"{lines} lines of kafka-dump-log are compared");
        return LabelDifference("kafka-dump-log", lines == 0 ? "it printed no batches" : difference);

        string Counted(string line)
        {
            lines++;
            return line;
        }
    }

    private JavaProgram StartLogDump(Site site) => new(
        "-XX:+UseSerialGC", "-Xmx256M", "org.apache.kafka.tools.DumpLogSegments", "--print-data-log", "--files",
        string.Join(
            ',',
            Partitions.SelectMany(
                partition => LogComparison.SegmentsOf(site.FoldersOf(partition.Topic, partition.Partition)[0]))));

    private static string? LabelDifference(string what, string? difference) =>
        difference is null ? null : $"{what}: {difference}";
}
