using System.Diagnostics;
using Milena.Broker.Tests.Metadata.Log;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Broker.Tests.Metadata.Image;

/// <summary>
/// Measures the cost of a metadata image with 100,000 partitions of three replicas each. The test prints the
/// measurements, and asserts only loose bounds.
/// </summary>
/// <remarks>It measures the memory of the whole process, so no other test runs beside it.</remarks>
[Collection(nameof(LargeImageTests))]
[CollectionDefinition(nameof(LargeImageTests), DisableParallelization = true)]
public sealed class LargeImageTests(ITestOutputHelper output) : IDiskErrorSink, IDisposable
{
    private const int Topics = 1000;
    private const int PartitionsPerTopic = 100;
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-metadata-").FullName;

    // Holds the only reference to the image. In unoptimized code, an image returned from a task would stay referenced
    // from the stack, and would inflate the next memory measurement.
    private readonly Storing _listener = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => Assert.Fail(error.ToString());

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_large_image_uses_bounded_memory_and_is_cheap_to_update()
    {
        var before = GC.GetTotalMemory(forceFullCollection: true);
        await FillAsync();
        var file = Directory.GetFiles(Path.Combine(_folder, "__cluster_metadata-0"), "*" + SnapshotId.Suffix).Single();
        output.WriteLine($"log {LogBytes() / 1e6:F1} MB, snapshot {new FileInfo(file).Length / 1e6:F1} MB");
        await RestartAsync("replay from the snapshot, first");
        await RestartAsync("replay from the snapshot, second");
        File.Delete(file);
        await RestartAsync("replay from the log, first");
        await RestartAsync("replay from the log, second");
        var image = _listener.Image;
        var bytes = GC.GetTotalMemory(forceFullCollection: true) - before;
        output.WriteLine($"image {bytes / 1e6:F1} MB, {bytes / (Topics * PartitionsPerTopic)} bytes a partition");
        // There is no lower bound, because memory from earlier tests may be freed between the two measurements.
        Assert.True(bytes < 40_000_000, $"{bytes} bytes");

        var small = Images.Of([.. CreateRecordBatches(topics: 10).SelectMany(records => records)]);
        var inSmall = MeasureAllocationPerChange(small);
        var inLarge = MeasureAllocationPerChange(image);
        output.WriteLine(
            $"one change of a partition allocates {inSmall} bytes among 10 topics, {inLarge} among {Topics}");
        // A hundred times the partitions must not cost anything near a hundred times the work.
        Assert.True(inLarge < inSmall * 3, $"{inSmall} and {inLarge}");
        GC.KeepAlive(image);
    }

    private async Task FillAsync()
    {
        await using var log = Open();
        log.Start(_listener);
        long offset = -1;
        foreach (var records in CreateRecordBatches())
        {
            offset = log.Append(1, records);
        }

        await _listener.WhenAppliedAsync(offset);
        Measure("write a snapshot", () => log.WriteSnapshot(_listener.Image));
    }

    private static long MeasureAllocationPerChange(MetadataImage image)
    {
        const int rounds = 2000;
        var topics = image.TopicsById.Keys.Order().ToArray();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var round = 0; round < rounds; round++)
        {
            var topic = topics[round % topics.Length];
            image = image.Apply(
                new PartitionChangeRecord { TopicId = topic, PartitionId = round % PartitionsPerTopic, Leader = 2 });
        }

        return (GC.GetAllocatedBytesForCurrentThread() - before) / rounds;
    }

    private static IEnumerable<IMessage[]> CreateRecordBatches(int topics = Topics)
    {
        yield return [Images.Broker(1), Images.Broker(2), Images.Broker(3)];
        for (var topic = 0; topic < topics; topic++)
        {
            var id = new Guid(topic, 7, 7, new byte[8]);
            yield return
            [
                Images.Topic($"topic-{topic}", id),
                .. Enumerable.Range(0, PartitionsPerTopic)
                .Select(
                    index =>
                        Images.Partition(id, index, 1 + (index % 3), 1 + ((index + 1) % 3), 1 + ((index + 2) % 3))),
            ];
        }
    }

    private async Task RestartAsync(string what)
    {
        _listener.Clear();
        await using var log = Open();
        Measure(what, () => log.Start(_listener));
        Assert.Equal(Topics, _listener.Image.TopicsByName.Count);
    }

    private void Measure(string what, Action action)
    {
        var allocated = GC.GetTotalAllocatedBytes();
        var began = Stopwatch.GetTimestamp();
        action();
        var elapsed = Stopwatch.GetElapsedTime(began);
        output.WriteLine(
            $"{what}: {elapsed.TotalMilliseconds:F0} ms, {(GC.GetTotalAllocatedBytes() - allocated) / 1e6:F0} MB allocated");
    }

    private LocalMetadataLog Open()
    {
        var environment = new LogEnvironment(PhysicalDisk.Instance, TimeProvider.System, new Random(1), this);
        Assert.True(
            LogDirectory.TryOpen(_folder, "cluster", 1, environment, out var directory, out var problem), problem);
        using (directory)
        {
            return LocalMetadataLog.Open(directory!, environment, new MetadataLogSettings());
        }
    }

    private long LogBytes() =>
        Directory.GetFiles(Path.Combine(_folder, "__cluster_metadata-0"), "*.log").Sum(log => new FileInfo(log).Length);

    private sealed class Storing : IMetadataLogListener
    {
        private MetadataStore _store = new();

        public MetadataImage Image => _store.Current;

        public void Clear() => _store = new MetadataStore();

        public Task WhenAppliedAsync(long offset) => _store.WhenAppliedAsync(offset).InTime();

        public void Committed(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot) =>
            _store.Apply(records, lastOffset, epoch, isSnapshot);

        public void BecameLeader(int epoch) => Assert.True(epoch > 0);

        public void LostLeadership(Exception? cause) => Assert.Fail($"{cause}");
    }
}
