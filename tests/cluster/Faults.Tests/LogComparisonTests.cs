using Milena.Faults.Mirrors;
using Milena.Model;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>The comparison of a mirror's files with its source's finds what it has to find.</summary>
public sealed class LogComparisonTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("milena-logs-");

    public void Dispose() => _root.Delete(recursive: true);

    [Fact]
    public void Leader_epochs_borders_of_segments_and_batches_below_the_start_may_differ() =>
        Assert.Null(
            LogComparison.CompareBatches(
                WriteLog([.. Batch(0), .. Batch(2), .. Batch(4)]),
                WriteLog(Batch(2, epoch: 7), Batch(4, epoch: 8)),
                start: 3));

    [Fact]
    public void A_difference_in_any_other_byte_is_reported()
    {
        var changed = Batch(0);
        changed[^2] ^= 1;
        Assert.NotNull(LogComparison.CompareBatches(WriteLog(Batch(0)), WriteLog(changed), start: 0));
        Assert.NotNull(LogComparison.CompareBatches(WriteLog(Batch(0)), WriteLog(Batch(1)), start: 0));
    }

    [Fact]
    public void A_batch_that_is_missing_at_the_end_of_either_log_is_found()
    {
        var longer = WriteLog(Batch(0), Batch(2));
        var shorter = WriteLog(Batch(0));
        Assert.EndsWith(
            "the mirror has no more",
            LogComparison.CompareBatches(longer, shorter, start: 0),
            StringComparison.Ordinal);
        Assert.StartsWith(
            "the source has no more",
            LogComparison.CompareBatches(shorter, longer, start: 0),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_dump_keeps_all_but_leader_epochs_positions_and_batches_below_the_start()
    {
        string[] dump =
        [
            "Dumping /data/t-0/00000000000000000000.log", "Log starting offset: 0",
            "baseOffset: 0 lastOffset: 0 partitionLeaderEpoch: 3 position: 0 crc: 1", "| offset: 0 payload: a",
            "baseOffset: 1 lastOffset: 1 partitionLeaderEpoch: 3 position: 70 crc: 2", "| offset: 1 payload: b",
        ];
        Assert.Equal(
            ["t-0 baseOffset: 1 lastOffset: 1 crc: 2", "| offset: 1 payload: b"],
            LogComparison.Comparable(dump, new Dictionary<string, long> { ["t-0"] = 1 }));
    }

    private static byte[] Batch(long offset, int epoch = 0)
    {
        var batch = Batches.Plain(records: 2);
        RecordBatchHeader.SetBaseOffset(batch, offset);
        RecordBatchHeader.SetLeaderEpoch(batch, epoch);
        return batch;
    }

    private string WriteLog(params byte[][] segments)
    {
        var folder = _root.CreateSubdirectory($"{Guid.NewGuid()}").FullName;
        foreach (var (number, bytes) in segments.Index())
        {
            File.WriteAllBytes(Path.Combine(folder, $"{number}.log"), bytes);
        }

        return folder;
    }
}
