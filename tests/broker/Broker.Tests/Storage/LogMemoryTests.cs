using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Runs alone, because allocations of parallel tests would distort the memory measurements.</summary>
[CollectionDefinition(nameof(LogMemoryTests), DisableParallelization = true)]
[Collection(nameof(LogMemoryTests))]
public sealed class LogMemoryTests : IDiskErrorSink, IDisposable
{
    private const int Appends = 300_000;
    private const long MaxHeapGrowthBytes = 500_000;
    private readonly string _directory = Directory.CreateTempSubdirectory("milena-memory-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => Assert.Fail(error.ToString());

    [Fact]
    [Trait("Set", "Full")]
    public void Memory_use_stays_bounded_when_a_large_active_segment_is_written_and_recovered()
    {
        var batch = Batches.Plain();
        var before = GC.GetTotalMemory(forceFullCollection: true);
        using (var log = Open(cleanShutdown: true))
        {
            // Each batch has an entry in the offset index: 2.4 MB.
            for (var i = 0; i < Appends; i++)
            {
                log.Append(batch, leaderEpoch: 0);
            }

            Assert.Equal(1, log.SegmentCount);
            Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, MaxHeapGrowthBytes);
        }
        using var recovered = Open(cleanShutdown: false);
        Assert.Equal(Appends, recovered.LogEndOffset);
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, MaxHeapGrowthBytes);
    }

    [Fact]
    public void Aborted_transactions_take_no_memory_and_are_all_found()
    {
        const int Transactions = 20_000;
        var records = Batches.Idempotent(1, 0, sequence: 0, transactional: true);
        var marker = Batches.Marker(1, 0, commit: false);
        var before = GC.GetTotalMemory(forceFullCollection: true);
        using (var log = Open(cleanShutdown: true))
        {
            for (var i = 0; i < Transactions; i++)
            {
                log.Append(records, leaderEpoch: 0, AppendOrigin.Coordinator);
                log.Append(marker, leaderEpoch: 0, AppendOrigin.Coordinator);
                log.OnHighWatermark(log.LogEndOffset);
            }
            Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, MaxHeapGrowthBytes);
            Assert.Equal(
                [new AbortedTransaction(1, 20_000, 20_001, 20_002)], log.AbortedTransactions(20_000, 20_002).ToList());
        }
        using var recovered = Open(cleanShutdown: false);
        recovered.OnHighWatermark(recovered.LogEndOffset);
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, MaxHeapGrowthBytes);
        Assert.Equal(Transactions, recovered.AbortedTransactions(0, long.MaxValue).Length);
    }

    private Log Open(bool cleanShutdown) => Log.Open(
        Path.Combine(_directory, "orders-0"),
        new LogSettings { IndexIntervalBytes = 0, SegmentIndexBytes = int.MaxValue },
        new LogEnvironment(PhysicalDisk.Instance, TestClock.Create(), new Random(1), this),
        new LogRecovery(cleanShutdown));
}
