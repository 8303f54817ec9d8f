using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

/// <summary>
/// The disks of a <see cref="BalancedCluster"/>, one for each broker. New replicas grow step by step, and the files of
/// removed ones stay for a while. Sizes are in GiB.
/// </summary>
internal sealed class DiskModel
{
    public const long GiB = 1L << 30;

    /// <summary>The default reserve of a large disk. The model adds it to each capacity.</summary>
    private const long Reserve = GiB;

    private const int StepsUntilDeleted = 6;

    private readonly BalancedCluster _cluster;
    private readonly Dictionary<(int Broker, string Topic, int Index), long> _stored = [];
    private readonly List<(int Broker, long Size, int DeletedAt)> _garbage = [];
    private int _step;

    public DiskModel(BalancedCluster cluster, Func<int, long> capacityOf, Func<string, int, long> sizeOf)
    {
        _cluster = cluster;
        cluster.DescribeLogDirs = Describe;
        Capacities = cluster.Image.Brokers.Keys.ToDictionary(id => id, capacityOf);
        foreach (var (topic, index, partition) in cluster.Image.AllPartitions())
        {
            var size = sizeOf(topic.Name, index);
            Sizes[(topic.Name, index)] = size;
            foreach (var broker in partition.Replicas)
            {
                _stored[(broker, topic.Name, index)] = size;
            }
        }
    }

    public Dictionary<int, long> Capacities { get; }

    public Dictionary<(string Topic, int Index), long> Sizes { get; } = [];

    /// <summary>The brokers that do not respond with their sizes.</summary>
    public HashSet<int> Silent { get; } = [];

    /// <summary>The highest fill that a copy has brought a disk to.</summary>
    public double MaxFillByCopy { get; private set; }

    public long UsedOn(int broker) => _stored.Where(entry => entry.Key.Broker == broker).Sum(entry => entry.Value);

    public double FillOf(int broker) => (double)UsedOn(broker) / Capacities[broker];

    /// <summary>Five seconds pass: brokers copy and delete, and complete replicas join the ISR.</summary>
    public void Step(Func<long> copyRate)
    {
        _step++;
        _cluster.AdvanceTime(TimeSpan.FromSeconds(4));
        _garbage.RemoveAll(files => files.DeletedAt <= _step);
        DeleteUnassignedReplicas();
        foreach (var (topic, index, partition) in _cluster.Image.AllPartitions().ToList())
        {
            var present = partition.Replicas.Where(id => !_cluster.Image.Brokers[id].Fenced).ToList();
            if (partition.Leader == PartitionRegistration.NoLeader || present.TrueForAll(partition.Isr.Contains))
            {
                continue;
            }

            present.ForEach(broker => Copy(broker, topic.Name, index, copyRate()));
            if (present.TrueForAll(broker => _stored[(broker, topic.Name, index)] == Sizes[(topic.Name, index)]))
            {
                _cluster.Synchronize(topic, index, partition);
            }
        }

        DeleteUnassignedReplicas();
    }

    /// <summary>Runs the balancer until nothing has moved for three minutes.</summary>
    public void RunUntilIdle()
    {
        var idleSteps = 0;
        for (var step = 0; idleSteps < 36; step++)
        {
            Assert.True(step < 1000, "It never ends.");
            var isBusy = _cluster.RunBalancer() > 0 || _cluster.Reassignments.Any();
            Step(() => 20);
            idleSteps = isBusy ? 0 : idleSteps + 1;
        }
    }

    private void Copy(int broker, string topic, int index, long rate)
    {
        var before = _stored.GetValueOrDefault((broker, topic, index));
        _stored[(broker, topic, index)] = Math.Min(Sizes[(topic, index)], before + rate);
        if (before < _stored[(broker, topic, index)])
        {
            MaxFillByCopy = Math.Max(MaxFillByCopy, FillOf(broker));
            Assert.True(UsedOn(broker) + GarbageOn(broker) <= Capacities[broker], $"Broker {broker} is full.");
        }
    }

    private void DeleteUnassignedReplicas()
    {
        foreach (var (replica, size) in _stored.ToList())
        {
            if (!_cluster.Image.TopicsByName[replica.Topic].Partitions[replica.Index].Replicas.Contains(replica.Broker))
            {
                _stored.Remove(replica);
                _garbage.Add((replica.Broker, size, _step + StepsUntilDeleted));
            }
        }
    }

    private long GarbageOn(int broker) => _garbage.Where(files => files.Broker == broker).Sum(files => files.Size);

    private DescribeLogDirsResponse? Describe(int broker)
    {
        if (Silent.Contains(broker))
        {
            return null;
        }

        var topics = _stored.Where(entry => entry.Key.Broker == broker)
            .GroupBy(
                entry => entry.Key.Topic,
                entry => new DescribeLogDirsResponse.DescribeLogDirsPartition
                {
                    PartitionIndex = entry.Key.Index,
                    PartitionSize = entry.Value * GiB,
                })
            .Select(logs => new DescribeLogDirsResponse.DescribeLogDirsTopic
            {
                Name = logs.Key,
                Partitions = [.. logs],
            });
        var directory = new DescribeLogDirsResponse.DescribeLogDirsResult
        {
            Topics = [.. topics],
            TotalBytes = (Capacities[broker] * GiB) + Reserve,
            UsableBytes = ((Capacities[broker] - UsedOn(broker) - GarbageOn(broker)) * GiB) + Reserve,
        };
        return new DescribeLogDirsResponse { Results = [directory] };
    }
}
