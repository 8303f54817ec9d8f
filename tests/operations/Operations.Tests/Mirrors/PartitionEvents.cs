using System.Runtime.CompilerServices;
using Milena.Host;
using Milena.Replication;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>Waits for the offsets of a partition, by the notifications that end a blocking fetch.</summary>
internal static class PartitionEvents
{
    public static IEnumerable<MilenaNode> RunningNodes(this MilenaTestBroker broker) =>
        broker.TestNodes.Select(node => node.Running).OfType<MilenaNode>();

    /// <summary>Completes when the partition exists, and its high watermark has reached an offset.</summary>
    public static Task WhenCopiedAsync(this MilenaTestBroker broker, string topic, long end, int partition = 0) =>
        broker.WhenLeaderHasAsync(topic, leader => leader.HighWatermark >= end, partition, $"the end offset {end}");

    /// <param name="isExpected">May read the leader's log start offset, last stable offset and high watermark.</param>
    public static async Task WhenLeaderHasAsync(
        this MilenaTestBroker broker, string topic, Func<Replica, bool> isExpected, int partition = 0,
        [CallerArgumentExpression(nameof(isExpected))] string? expected = null)
    {
        using var watch = new ReplicaWatch(topic, partition);
        await Wait.WhenAsync(
            () => Task.WhenAny(watch.NextChange(), broker.NextChangeAsync()),
            () => broker.RunningNodes()
                .Select(watch.FindOn)
                .Any(replica => replica is { Leadership.IsLeader: true } && isExpected(replica)),
            expected: $"{topic}-{partition} has {expected}");
    }

    private sealed class ReplicaWatch(string topic, int partition) : IFetchWaiter, IDisposable
    {
        private readonly TestSignal _changes = new();
        private readonly HashSet<ReplicaDirectory> _directories = [];
        private readonly HashSet<Replica> _replicas = [];

        public Task NextChange() => _changes.Next();

        public void Wake() => _changes.Notify();

        /// <summary>Finds the node's replica, and watches it from now on. Null if it has none.</summary>
        public Replica? FindOn(MilenaNode node)
        {
            var directory = node.Replicas.Directory;
            if (_directories.Add(directory))
            {
                directory.LeadershipChanged += OnLeadershipChanged;
            }

            var replica = node.Metadata.Current.FindTopic(topic) is { } found
                ? directory.Find(found.Id, partition)
                : null;
            if (replica is not null && _replicas.Add(replica))
            {
                replica.Waiters.Add(this);
            }

            return replica;
        }

        public void Dispose()
        {
            foreach (var directory in _directories)
            {
                directory.LeadershipChanged -= OnLeadershipChanged;
            }

            foreach (var replica in _replicas)
            {
                replica.Waiters.Remove(this);
            }
        }

        private void OnLeadershipChanged(Replica replica) => Wake();
    }
}
