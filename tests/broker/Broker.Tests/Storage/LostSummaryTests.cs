using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Only <c>log-summary</c> vouches for a segment's indexes, so they are rebuilt if it is lost.</summary>
public sealed class LostSummaryTests : IDiskErrorSink
{
    private const long ProducerId = 7;

    private static readonly TopicPartition Orders = new("orders", 0);

    private readonly FaultyDisk _disk = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_transaction_index_that_is_lost_with_the_summary_is_rebuilt(bool isSealed)
    {
        var folder = WriteAbortedTransaction(isSealed);
        _disk.DeleteFile(Path.Combine(folder, LogFiles.Summary));
        _disk.DeleteFile(_disk.Files(folder).Single(path => path.EndsWith(".txnindex", StringComparison.Ordinal)));

        using var directory = Load();

        var log = directory.Logs[Orders];
        Assert.Equal(ProducerId, Assert.Single(log.AbortedTransactions(0, log.LogEndOffset)).ProducerId);
    }

    [Fact]
    public void Sealed_segments_are_read_only_once_for_a_lost_summary()
    {
        var folder = WriteAbortedTransaction(isSealed: true);
        _disk.DeleteFile(Path.Combine(folder, LogFiles.Summary));
        Load().Dispose();

        using var directory = Load();

        Assert.InRange(directory.Logs[Orders].Recovery.SegmentsChecked, 0, 1);
    }

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) =>
        Assert.Fail($"{logDirectory}: {error}");

    /// <returns>The log's folder.</returns>
    private string WriteAbortedTransaction(bool isSealed)
    {
        var directory = Load();
        var log = directory.OpenLog(Orders, new LogSettings());
        log.Append(Batches.Idempotent(ProducerId, epoch: 0, sequence: 0, transactional: true), 0);
        log.Append(Batches.Marker(ProducerId, epoch: 0, commit: false), 0, AppendOrigin.Coordinator);
        if (isSealed)
        {
            log.Roll();
            log.Append(Batches.Plain(), 0);
        }

        directory.Close();
        return log.Folder;
    }

    private LogDirectory Load()
    {
        var environment = new LogEnvironment(_disk, TestClock.Create(), new Random(1), this);
        Assert.True(LogDirectory.TryOpen("/data", "cluster", 1, environment, out var directory, out var why), why);
        directory!.LoadLogs(_ => new LogSettings(), threads: 1);
        return directory;
    }
}
