using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Metadata.Configs;
using Milena.Model;
using Milena.Replication;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests the background loops that maintain partitions in tiered storage.</summary>
public sealed class TierLoopTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);

    [Fact]
    public async Task A_failing_partition_backs_off_exponentially_without_blocking_others()
    {
        var folder = Directory.CreateTempSubdirectory("milena-tier-");
        var time = new FakeTimeProvider();
        using var store = new WatchedTierStore(
            new FolderTierStore(folder.FullName), () => { }, Wait.Timeout, time, NullLogger.Instance);
        using var end = new CancellationTokenSource();
        var damagedAttempts = 0;
        var healthyAttempts = 0;
        var tried = new TestSignal();
        var running = new TierLoop<string>(store, 2, name => name, time, NullLogger.Instance).RunAsync(
            () => ["damaged", "whole"],
            (name, _) =>
            {
                var count = name == "whole"
                    ? Interlocked.Increment(ref healthyAttempts)
                    : Interlocked.Increment(ref damagedAttempts);
                tried.Notify();
                if (name != "whole")
                {
                    throw new InvalidDataException($"try {count}");
                }

                return Task.FromResult(false);
            },
            () => Moment,
            end.Token);
        var pause = TimeSpan.FromSeconds(1);
        for (var tries = 1; tries < 4; tries++)
        {
            await tried.WhenAsync(() => Volatile.Read(ref damagedAttempts) == tries);
            await SomeRoundsAsync();
            time.Advance(pause - Moment);
            await SomeRoundsAsync();
            Assert.Equal(tries, Volatile.Read(ref damagedAttempts));
            time.Advance(Moment);
            pause *= 2;
        }

        await end.CancelAsync();
        await running.InTime();
        folder.Delete(recursive: true);

        Task SomeRoundsAsync()
        {
            var before = Volatile.Read(ref healthyAttempts);
            return tried.WhenAsync(() => Volatile.Read(ref healthyAttempts) > before + 2);
        }
    }

    [Fact]
    public async Task A_slow_copy_blocks_neither_new_leaders_nor_deletions()
    {
        var folder = Directory.CreateTempSubdirectory("milena-tier-");
        await using var cluster = TestCluster.Start(partitions: 2);
        cluster.Controller.Configure(TestCluster.Topic, "remote.storage.enable", "true");
        var copied = new TopicPartition(TestCluster.Topic, 0);
        var other = new TopicPartition(TestCluster.Topic, 1);
        for (var i = 0; i < 5; i++)
        {
            await cluster.AppendAsync(copied, Batches.Plain(1, 1000));
        }

        var host = cluster.Nodes[1].Host;
        var store = new SlowStore(new FolderTierStore(folder.FullName));
        using (var upkeep = StartMaintenance(cluster, store))
        {
            await store.Copying.InTime();

            cluster.Controller.Elect(other, 1);
            await cluster.WhenAsync("the new leader has listed the store", () => host.Find(other)!.Tier is not null);

            var deleted = Guid.NewGuid();
            var old = Directory.CreateDirectory(Path.Combine(folder.FullName, TierObject.FolderOf(deleted, 0)));
            foreach (var i in Enumerable.Range(0, 50))
            {
                await File.WriteAllTextAsync(Path.Combine(old.FullName, $"{i}"), "");
            }

            upkeep.Delete(deleted);
            await store.Deletions.WhenAsync(() => !Directory.Exists(old.Parent!.FullName));
        }

        folder.Delete(recursive: true);
    }

    /// <summary>A node that stops saves the pending deletions without waiting for its actors.</summary>
    [Fact]
    public async Task A_deletion_is_pending_as_soon_as_the_metadata_has_it()
    {
        await using var cluster = TestCluster.Start();
        var node = cluster.Nodes[1];
        var topicId = cluster.Controller.Image.FindTopic(TestCluster.Topic)!.Id;
        var unmounted = Path.Combine(Path.GetTempPath(), $"milena-tier-{Guid.NewGuid():N}");
        using var upkeep = StartMaintenance(cluster, new FolderTierStore(unmounted));

        cluster.Controller.DeleteTopic(TestCluster.Topic);
        await node.Metadata.WhenAppliedAsync(cluster.Controller.Image.Offset).InTime();

        Assert.Equal([topicId], upkeep.PendingDeletions);
    }

    private static TierMaintenance StartMaintenance(TestCluster cluster, ITierStore store)
    {
        var node = cluster.Nodes[1];
        var quotas = new TierQuotas(new ConfigResolver(cluster.Settings, 1), TimeProvider.System);
        var listingCheck = new TierListingCheck(node.Host.Metadata, node.Host.Repairs);
        var upkeep = new TierMaintenance(
            node.Host.Directory, node.Metadata, node.Host.Contact, node.Host.Repairs, listingCheck, store, quotas,
            TimeSpan.FromHours(1), TimeProvider.System, TimeProvider.System, TimeProvider.System, NullLogger.Instance);
        upkeep.Start();
        return upkeep;
    }

    /// <summary>A store whose writes never complete.</summary>
    private sealed class SlowStore(ITierStore store) : ITierStore
    {
        private readonly TaskCompletionSource _copying = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Copying => _copying.Task;

        public TestSignal Deletions { get; } = new();

        public Task PutAsync(string name, Stream content, CancellationToken cancellation)
        {
            _copying.TrySetResult();
            return Task.Delay(Timeout.Infinite, cancellation);
        }

        public Task<int> ReadAsync(
            string name, long position, Memory<byte> destination, CancellationToken cancellation) =>
            store.ReadAsync(name, position, destination, cancellation);

        public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, CancellationToken cancellation) =>
            store.ListAsync(prefix, cancellation);

        public async Task DeleteAsync(string name, CancellationToken cancellation)
        {
            await store.DeleteAsync(name, cancellation);
            Deletions.Notify();
        }

        public void Dispose() => store.Dispose();
    }
}
