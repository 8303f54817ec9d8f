using System.Collections.Immutable;
using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Support;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

/// <summary>
/// Runs the balancer on random clusters with racks and uneven disks, while controllers change, brokers pause, and an
/// operator takes moves over.
/// </summary>
[Trait("Set", "Full")]
public sealed class BalancerModelTests
{
    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(usual: 8, nightly: 200)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_cluster_converges_and_keeps_its_invariants(int seed) => new Run(new Random(seed)).Execute();

    private sealed class Run
    {
        private const int StepsWithEvents = 150;

        private readonly Random _random;
        private readonly BalancedCluster _cluster;
        private readonly DiskModel _disks;
        private readonly int? _leaving;
        private readonly HashSet<(string, int)> _operatorMoves = [];
        private readonly Dictionary<(string, int), HashSet<int>> _formerBrokers = [];

        public Run(Random random)
        {
            _random = random;
            _cluster = BalancedCluster.Of(CreateImage(random)).EnableBalancer();
            _disks = new DiskModel(_cluster, _ => 0, (_, _) => random.Next(random.Next(4) == 0 ? 100 : 10));
            foreach (var id in Image.Brokers.Keys)
            {
                var used = _disks.UsedOn(id);
                _disks.Capacities[id] = 30 + (used == 0 ? random.Next(600) : used * random.Next(100, 200) / 100);
            }

            if (random.Next(2) == 0)
            {
                _leaving = PickBroker();
                _cluster.Apply(Clusters.DecommissionRecord(_leaving.Value));
            }
        }

        private MetadataImage Image => _cluster.Image;

        public void Execute()
        {
            for (var step = 0; step < StepsWithEvents; step++)
            {
                InjectEvent();
                RunStep();
            }

            UnfenceAll();
            RunUntilIdle();
            _cluster.AdvanceTime(BalancerMoves.HoldDuration);
            RunUntilIdle();

            var maxFill = _leaving is null ? DiskLoad.TargetFill : DiskLoad.MaxFill;
            Assert.True(_disks.MaxFillByCopy <= maxFill, $"A copy has filled a disk to {_disks.MaxFillByCopy:P0}.");
            Assert.All(DecommissionProgress.Of(Image), broker => Assert.True(broker.IsEmpty || broker.IsStuck));
            AssertNoFurtherMoveIsNeeded();
        }

        private static MetadataImage CreateImage(Random random)
        {
            var racks = random.Next(1, 4);
            var brokers = Enumerable.Range(1, random.Next(4, 8)).ToArray();
            var image = Images.Of([.. brokers.Select(id => Images.Broker(id, $"rack{id % racks}", epoch: id))]);
            var oldBrokers = brokers[..random.Next(3, brokers.Length + 1)];
            for (var topic = 0; topic < 3; topic++)
            {
                var factor = random.Next(1, 4);
                image = image.Apply(Images.Topic($"topic-{topic}", Clusters.IdOf(topic)));
                for (var index = 0; index < 10; index++)
                {
                    random.Shuffle(oldBrokers);
                    image = image.Apply(Images.Partition(Clusters.IdOf(topic), index, oldBrokers[..factor]));
                }
            }

            return image;
        }

        private int PickBroker() => _random.Next(1, Image.Brokers.Count + 1);

        private void InjectEvent()
        {
            var running = _cluster.Reassignments.ToList();
            switch (_random.Next(30))
            {
                case < 5:
                    _cluster.FailOver();
                    break;
                case 5 when !Image.Brokers.Values.Any(broker => broker.Fenced):
                    _cluster.FenceBroker(PickBroker());
                    break;
                case 6 or 7:
                    UnfenceAll();
                    break;
                case 8 when Image.Brokers.Values.Any(broker => broker.Fenced) && running.Count > 0:
                    _cluster.AdvanceTime(BalancerMoves.Timeout);
                    break;
                case 9 or 10 when running.Count > 0:
                    var (topic, index, partition) = running[_random.Next(running.Count)];
                    _cluster.Reassign(topic.Name, index, [.. Reassignment.GetTarget(partition)]);
                    _operatorMoves.Add((topic.Name, index));
                    _formerBrokers.Remove((topic.Name, index));
                    break;
            }
        }

        private void UnfenceAll()
        {
            foreach (var broker in Image.Brokers.Values.Where(broker => broker.Fenced))
            {
                _cluster.UnfenceBroker(broker.Id);
            }
        }

        private void RunUntilIdle()
        {
            var idleSteps = 0;
            for (var step = 0; idleSteps < 36; step++)
            {
                Assert.True(step < 500, "It never ends.");
                var isBusy = RunStep() > 0 || _cluster.Reassignments.Any();
                idleSteps = isBusy ? 0 : idleSteps + 1;
            }
        }

        private int RunStep()
        {
            var before = Image;
            var changes = _cluster.RunBalancer();
            foreach (var (topic, index, partition) in Image.AllPartitions())
            {
                var previous = before.TopicsById[topic.Id].Partitions[index];
                if (!Reassignment.IsInProgress(previous))
                {
                    _operatorMoves.Remove((topic.Name, index));
                }

                if (partition.PartitionEpoch != previous.PartitionEpoch)
                {
                    CheckChange((topic.Name, index), previous, partition);
                }
            }

            _disks.Step(() => _random.Next(1, 15));
            return changes;
        }

        private void CheckChange((string, int) name, PartitionRegistration before, PartitionRegistration after)
        {
            Assert.False(_operatorMoves.Contains(name), $"The operator's move of {name} was changed.");
            if (Reassignment.IsInProgress(before))
            {
                // A cancelled move leaves the partition where it was.
                _formerBrokers.Remove(name);
                return;
            }

            var target = Reassignment.GetTarget(after);
            Assert.Equal(before.Replicas.Length, target.Length);
            var formerBrokers = _formerBrokers.GetValueOrDefault(name) ?? [];
            if (!after.RemovingReplicas.Any(id => id == _leaving))
            {
                Assert.True(CountRacks(target) >= CountRacks(before.Replicas), $"{name} loses a rack.");
                Assert.False(after.AddingReplicas.Any(formerBrokers.Contains), $"{name} moves back.");
            }

            _formerBrokers[name] = [.. formerBrokers.Union(after.RemovingReplicas).Except(target)];
        }

        /// <summary>No replica of the leaving broker or of a filling disk has a place to go.</summary>
        private void AssertNoFurtherMoveIsNeeded()
        {
            foreach (var (topic, index, partition) in Image.AllPartitions())
            {
                var size = _disks.Sizes[(topic.Name, index)];
                var formerBrokers = _formerBrokers.GetValueOrDefault((topic.Name, index)) ?? [];
                foreach (var source in partition.Replicas)
                {
                    var racks = CountRacks(partition.Replicas);
                    var targets = Image.Brokers.Keys.Except(partition.Replicas)
                        .Where(id => id != _leaving)
                        .Where(id => CountRacks(partition.Replicas.Replace(source, id)) >= racks);
                    if (source == _leaving)
                    {
                        Assert.DoesNotContain(targets, id => Fits(size, id, DiskLoad.MaxFill));
                    }
                    else if (size > 0 && _disks.FillOf(source) > DiskLoad.ReliefFill)
                    {
                        Assert.DoesNotContain(targets.Except(formerBrokers), id => Fits(size, id, DiskLoad.TargetFill));
                    }
                }
            }
        }

        private bool Fits(long size, int broker, double fill) =>
            _disks.UsedOn(broker) + size + 1 < _disks.Capacities[broker] * fill;

        private int CountRacks(ImmutableArray<int> replicas) =>
            replicas.Select(id => Image.Brokers[id].Rack).Distinct().Count();
    }
}
