using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Replication;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests the concurrency limit and the order of replica starts.</summary>
public sealed class ReplicaStartQueueTests
{
    private const int MaxConcurrentStarts = 2;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);
    private static readonly Guid Topic = Guid.NewGuid();
    private readonly FakeTimeProvider _time = new();
    private readonly ReplicaStartQueue _startQueue;

    public ReplicaStartQueueTests() => _startQueue = new ReplicaStartQueue(MaxConcurrentStarts, StartTimeout, _time);

    [Fact]
    public void Replicas_start_in_order_up_to_the_concurrency_limit()
    {
        Add(0, 1, 2, 3);
        Assert.Equal([0, 1], TakeNextPartitions());
        Assert.Empty(TakeNextPartitions());
        _startQueue.End(Id(1));
        Assert.Equal([2], TakeNextPartitions());
        _startQueue.End(Id(0));
        _startQueue.End(Id(2));
        Assert.Equal([3], TakeNextPartitions());
    }

    [Fact]
    public void Find_returns_the_stage_until_the_start_ends()
    {
        Add(0, 1, 2);
        TakeNextPartitions();
        Assert.Equal(StartStage.MakesLog, _startQueue.Find(Id(0))!.Stage);
        Assert.Equal(StartStage.Waits, _startQueue.Find(Id(2))!.Stage);
        Assert.Equal(Id(0), _startQueue.End(Id(0))!.Id);
        Assert.Null(_startQueue.Find(Id(0)));
        Assert.Null(_startQueue.End(Id(0)));
    }

    [Fact]
    public void A_waiting_replica_that_is_withdrawn_does_not_begin_and_may_be_added_again()
    {
        Add(0, 1, 2, 3);
        TakeNextPartitions();
        _startQueue.End(Id(2));
        Add(2);
        _startQueue.End(Id(0));
        _startQueue.End(Id(1));
        Assert.Equal([3, 2], TakeNextPartitions());
        Assert.Empty(TakeNextPartitions());
    }

    [Fact]
    public void A_slot_freed_during_dequeuing_goes_to_the_next_replica()
    {
        Add(0, 1, 2, 3);
        var begun = new List<int>();
        foreach (var next in _startQueue.DequeueStartable())
        {
            begun.Add(next.Id.Partition);
            if (next.Id.Partition == 0)
            {
                _startQueue.End(next.Id);
            }
        }

        Assert.Equal([0, 1, 2], begun);
    }

    [Fact]
    public void A_stalled_start_releases_its_slot_after_the_timeout()
    {
        Add(0, 1, 2);
        TakeNextPartitions();
        _time.Advance(StartTimeout);
        Assert.Empty(TakeNextPartitions());
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal([2], TakeNextPartitions());
        Assert.Equal(StartStage.MakesLog, _startQueue.Find(Id(0))!.Stage);
    }

    [Fact]
    public async Task All_replicas_of_a_large_topic_start()
    {
        const int partitions = 100;
        await using var cluster = TestCluster.Start(partitions);
        foreach (var index in Enumerable.Range(0, partitions))
        {
            await cluster.WaitUntilInSyncAsync(new TopicPartition(TestCluster.Topic, index));
        }

        Assert.All(cluster.Nodes.Values, node => Assert.Equal(partitions, node.Host.Directory.Count));
    }

    private static ReplicaId Id(int partition) => new(Topic, partition, 1);

    private void Add(params int[] partitions)
    {
        foreach (var partition in partitions)
        {
            var registration = Registrations.Partition([1], [1], leader: 1);
            _startQueue.Add(
                new ReplicaStart(
                    Id(partition),
                    new TopicPartition(TestCluster.Topic, partition),
                    new ReplicaActor.Assign(registration, new Milena.Storage.LogSettings(), 1)));
        }
    }

    private List<int> TakeNextPartitions() =>
        [.. _startQueue.DequeueStartable().Select(beginning => beginning.Id.Partition)];
}
