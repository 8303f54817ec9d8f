using Milena.Model;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// A crash at the end of a move between log directories leaves the log in both. The next start keeps one copy.
/// </summary>
public sealed class DuplicateLogTests
{
    private static readonly TopicPartition Orders = new("orders", 0);
    private static readonly Guid Topic = Guid.NewGuid();

    private readonly FaultyDisk _disk = new();

    [Fact]
    public void The_log_start_offset_survives_a_second_crash_after_duplicates_are_resolved()
    {
        using (var moving = Start())
        {
            var from = moving.All[0];
            var to = moving.All[1];
            var log = moving.Open(Orders, Topic, new LogSettings(), from.Identity.DirectoryId, new HashSet<string>());
            log.Append(Batches.Plain(5), 0);
            log.AdvanceLogStartOffset(3);
            from.PersistLogStart(log);
            new LogCopy(log, to.OpenFuture(Orders, Topic, new LogSettings())).Finish(1000);
            to.PromoteFuture(log, new LogSettings());
        }

        using (var settling = Start())
        {
            settling.SettleDuplicates(_ => settling.All[1].Identity.DirectoryId, (_, folder) => Assert.Fail(folder));
            Assert.Equal(3, settling.Find(Orders, Topic)!.LogStartOffset);
        }

        using var next = Start();
        Assert.Equal(3, next.Find(Orders, Topic)!.LogStartOffset);
    }

    private LogDirectories Start()
    {
        var directories = new LogDirectories();
        var environment = new LogEnvironment(_disk, TimeProvider.System, new Random(1), directories);
        foreach (var path in new[] { TestNode.PathOf(1), TestNode.PathOf(2) })
        {
            Assert.True(
                LogDirectory.TryOpen(
                    path, "AAAAAAAAAAAAAAAAAAAAAQ", 1, environment, out var directory, out var problem),
                problem);
            directory!.LoadLogs(_ => new LogSettings(), 1);
            directories.Add(directory);
        }

        return directories;
    }
}
