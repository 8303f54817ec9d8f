using Microsoft.Extensions.Time.Testing;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Network;

/// <summary>A partition log in a temporary folder, filled with batches of different sizes.</summary>
internal sealed class LogOnDisk : IDiskErrorSink, IDisposable
{
    private readonly FakeTimeProvider _time = TestClock.Create();

    public LogOnDisk(int batches, int batchBytes, int segmentBytes, int seed = 1)
    {
        var settings = new LogSettings { SegmentBytes = segmentBytes, FileDeleteDelayMs = 0, RetentionMs = 1 };
        var environment = new LogEnvironment(PhysicalDisk.Instance, _time, new Random(seed), this);
        Log = Log.Open(Folder, settings, environment, new LogRecovery(CleanShutdown: true, 0, 0));
        for (var i = 0; i < batches; i++)
        {
            // All value bytes are equal, so vary the lengths to make the batches distinguishable.
            Log.Append(
                Batches.Plain(records: 1 + (i % 3), valueBytes: (batchBytes + i) / (1 + (i % 3))),
                leaderEpoch: 0,
                AppendOrigin.Client);
        }
    }

    public string Folder { get; } = Path.Combine(Directory.CreateTempSubdirectory("milena-wire-").FullName, "orders-0");

    public Log Log { get; }

    public string[] SegmentFiles =>
        [
            .. Directory.GetFiles(Folder)
                .Where(file => file.Contains(".log", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal),
        ];

    public LogSlice Read(long offset, int maxBytes = int.MaxValue) =>
        Log.Read(offset, long.MaxValue, maxBytes, atLeastOneBatch: true, out _)!;

    public byte[] BytesOf(long offset, int maxBytes = int.MaxValue)
    {
        using var slice = Read(offset, maxBytes);
        return slice.ToArray();
    }

    /// <summary>Checks that the response has one partition for each read, with the bytes of that read.</summary>
    public void AssertRecordsMatch((long Offset, int MaxBytes)[] reads, FetchResponse response)
    {
        var partitions = response.Responses[0].Partitions;
        Assert.Equal(reads.Length, partitions.Count);
        // One by one: xunit boxes each byte of an array that is within a collection, which takes seconds.
        foreach (var (read, partition) in reads.Zip(partitions))
        {
            Assert.Equal(BytesOf(read.Offset, read.MaxBytes), partition.Records.Memory.ToArray());
        }
    }

    /// <summary>Evicts the segments from the page cache, so that the next read waits for the disk.</summary>
    public void EvictFromMemory()
    {
        foreach (var path in SegmentFiles)
        {
            using var file = PhysicalDisk.Instance.Open(path, FileOpenMode.ReadWrite);
            file.Sync();
            file.Evict(0, 0);
        }
    }

    /// <summary>Lets retention delete all segments. Open readers keep their files.</summary>
    public void Expire()
    {
        _time.Advance(TimeSpan.FromDays(1));
        Log.DeleteExpiredSegments(Log.LogEndOffset);
        Log.DeleteFilesDue();
    }

    public void DiskFailed(string logDirectory, Exception error) => Assert.Fail(error.Message);

    public void Dispose()
    {
        Log.Close();
        Directory.Delete(Path.GetDirectoryName(Folder)!, recursive: true);
    }

    public static FetchResponse CreateFetchResponse(params IRecordsSource[] sources) => new()
    {
        Responses =
        [
            new()
            {
                Topic = "orders",
                Partitions =
                [
                    .. sources.Select(
                        (source, index) =>
                            new FetchResponse.PartitionData { PartitionIndex = index, Records = new Records(source) })
                ],
            },
        ],
    };
}
