using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// A process that is killed while it rebuilds a damaged index leaves a partial index. The next start must not treat
/// that index as complete.
/// </summary>
public sealed class IndexRebuildTests
{
    private const int DamagedBytes = 5;

    [Fact]
    public void An_aborted_transaction_stays_aborted_after_an_interrupted_rebuild()
    {
        var fixture = new LogFixture();
        fixture.Append(Batches.Idempotent(1, 0, sequence: 0, transactional: true));
        fixture.Append(Batches.Marker(1, 0, commit: false), origin: AppendOrigin.Coordinator);
        fixture.Log.Roll();
        fixture.Append(Batches.Plain());
        InterruptRebuild(fixture, LogFiles.TransactionIndexSuffix, length => length != DamagedBytes);
        Assert.Single(fixture.Open(cleanShutdown: true).AbortedTransactions(0, long.MaxValue));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public void Timestamp_lookup_works_after_an_interrupted_rebuild(int rebuiltBytes)
    {
        const int records = 1000;
        var fixture = new LogFixture(new LogSettings { IndexIntervalBytes = 0 });
        for (var i = 0; i < records; i++)
        {
            fixture.Append(Batches.Plain(timestampMs: TestClock.StartMs + i));
        }

        fixture.Log.Roll();
        fixture.Append(Batches.Plain(timestampMs: TestClock.StartMs + records));
        InterruptRebuild(fixture, LogFiles.TimeIndexSuffix, length => length != DamagedBytes && length >= rebuiltBytes);
        var log = fixture.Open(cleanShutdown: true);
        Assert.Equal(records - 1, log.FindByTimestamp(TestClock.StartMs + records - 1, long.MaxValue).Offset);
    }

    /// <param name="shouldKill">Given the length of the first segment's index, decides to kill the process.</param>
    private static void InterruptRebuild(LogFixture fixture, string suffix, Func<long, bool> shouldKill)
    {
        var index = LogFiles.Path(LogFixture.Folder, 0, suffix);
        fixture.Log.Close();
        fixture.Disk.SetContent(index, new byte[DamagedBytes]);
        fixture.Disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Read && path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal)
                && shouldKill(fixture.Disk.FileLength(index)))
            {
                throw new OperationCanceledException("The process is killed.");
            }
        };
        Assert.Throws<OperationCanceledException>(() => fixture.Open(cleanShutdown: true));
        fixture.Disk.Fault = null;
    }
}
