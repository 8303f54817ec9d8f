using BenchmarkDotNet.Attributes;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Benchmarks;

/// <summary>
/// Measures the log replay that a coordinator must finish when it takes over a partition of the offsets topic. The log
/// holds one day of commits, one every 5 s from each of <see cref="Members"/> members, and is compacted as in a running
/// node.
/// </summary>
[MemoryDiagnoser]
public class CoordinatorLoadBenchmarks : IDiskErrorSink
{
    private const int CommitsOfADay = 24 * 60 * 60 / 5;

    // offsets.topic.segment.bytes
    private static readonly LogSettings Settings = new()
    {
        CleanupPolicy = CleanupPolicies.Compact,
        SegmentBytes = 100 << 20,
    };
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-benchmark-");
    private LogDirectory? _directory;
    private Log? _log;

    [Params(100)]
    public int Members { get; set; }

    [GlobalSetup]
    public void SetUp()
    {
        var environment = new LogEnvironment(PhysicalDisk.Instance, TimeProvider.System, new Random(1), this);
        if (!LogDirectory.TryOpen(_folder.FullName, "benchmark", 1, environment, out _directory, out var problem))
        {
            throw new InvalidOperationException(problem);
        }

        _log = _directory!.OpenLog(new TopicPartition(TopicNames.ConsumerOffsets, 0), Settings);
        using var cleaner =
            new LogCleaner(() => [_directory], () => new CleanerSettings(), TimeProvider.System, NullLogger.Instance);
        var coordinator = CreateCoordinator();
        var effects = new CoordinatorEffects();
        var segments = _log.SegmentCount;
        for (var commit = 0; commit < CommitsOfADay; commit++)
        {
            for (var member = 0; member < Members; member++)
            {
                coordinator.Handle(
                    new CoordinatorRequest(Commit(member, commit), 8, "client", "/10.0.0.1", this),
                    DateTimeOffset.UtcNow,
                    effects);
                _log.Append(
                    CoordinatorRecords.ToBatch(effects.Records, 0, CompressionCodec.None), 0, AppendOrigin.Coordinator);
                effects.Clear();
            }

            if (_log.SegmentCount == segments)
            {
                continue;
            }

            _log.OnHighWatermark(_log.LogEndOffset);
            while (cleaner.CleanNext())
            {
            }

            segments = _log.SegmentCount;
        }

        Console.WriteLine(
            $"// {_log.LogEndOffset} commits; the log has {_log.SegmentCount} segments and {_log.SizeInBytes} bytes.");
    }

    [GlobalCleanup]
    public void CleanUp()
    {
        _directory!.Dispose();
        _folder.Delete(recursive: true);
    }

    [Benchmark]
    public long Load() =>
        CoordinatorRecords.Replay(_log!, _log!.LogStartOffset, _log.LogEndOffset, CreateCoordinator());

    public void DiskFailed(string logDirectory, Exception error) =>
        Console.Error.WriteLine($"The disk under {logDirectory} failed: {error.Message}");

    private static GroupCoordinator CreateCoordinator() => new(new GroupSettings(), Guid.NewGuid);

    private static OffsetCommitRequest Commit(int member, long offset) => new()
    {
        GroupId = "payments",
        GenerationIdOrMemberEpoch = -1,
        Topics =
        [
            new()
            {
                Name = "orders",
                Partitions = [new() { PartitionIndex = member, CommittedOffset = offset, CommittedMetadata = "" }],
            },
        ],
    };
}
