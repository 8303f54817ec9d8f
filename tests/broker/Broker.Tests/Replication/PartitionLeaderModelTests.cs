using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Checks the high watermark guarantees against a model whose controller delays, rejects or drops ISR changes.
/// </summary>
public sealed class PartitionLeaderModelTests
{
    private const int Steps = 400;
    private const long MaxLagMs = 100;

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(50, 2000)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Every_member_of_the_committed_ISR_has_all_records_below_the_high_watermark(
        int seed)
    {
        var run = new Run(new Random(seed));
        for (var step = 0; step < Steps; step++)
        {
            run.Step();
            run.Check();
        }
    }

    private sealed class Run
    {
        private readonly Random _random;
        private readonly long[] _logEndOffsets = [0, 0, 0, 0];
        private readonly Dictionary<int, BrokerRegistration> _brokers = new[] { 1, 2, 3 }.ToDictionary(
            id => id, id => Registrations.Broker(id, epoch: id));
        private PartitionLeader _leader;
        private readonly int _minInSync;
        private readonly HashSet<int> _silent = [];
        private PartitionRegistration _committed = Registrations.Partition([1, 2, 3], [1, 2, 3], leader: 1);
        private PartitionRegistration _adopted = Registrations.Partition([1, 2, 3], [1, 2, 3], leader: 1);
        private IsrProposal? _pendingProposal;
        private long _nowMs;
        private long _highWatermark;

        public Run(Random random)
        {
            _random = random;
            _minInSync = random.Next(1, 3);
            _leader = CreateLeader(_committed, interrupted: null);
        }

        public void Step()
        {
            _nowMs += _random.Next(10);
            if (_random.Next(40) == 0)
            {
                // Simulate a restart of the leader's actor. Its proposal may still be pending at the controller.
                _leader = CreateLeader(_random.Next(2) == 0 ? _committed : _adopted, _leader.Interrupt());
                return;
            }

            RunRandomStep();
        }

        private PartitionLeader CreateLeader(PartitionRegistration registration, InterruptedLeadership? interrupted) =>
            new(
                1, registration, _minInSync, _logEndOffsets[1], _highWatermark, _nowMs, MaxLagMs,
                new FollowerBrokers(id => _brokers[id], _silent.Contains),
                interrupted);

        private void RunRandomStep()
        {
            switch (_random.Next(8))
            {
                case 0 or 1:
                    _logEndOffsets[1] += _random.Next(1, 5);
                    _leader.Appended(_logEndOffsets[1]);
                    break;
                case 2 or 3:
                    Fetch(_random.Next(2, 4));
                    break;
                case 4:
                    _pendingProposal = _leader.Propose(_nowMs) ?? _pendingProposal;
                    break;
                case 5:
                    DecideProposal();
                    break;
                case 6:
                    _adopted = _committed;
                    _leader.Adopt(_adopted, _minInSync);
                    break;
                default:
                    // Toggle at random, because a pause of the leader can make a healthy follower appear silent.
                    var follower = _random.Next(2, 4);
                    if (!_silent.Remove(follower))
                    {
                        _silent.Add(follower);
                    }

                    break;
            }
        }

        public void Check()
        {
            Assert.True(
                _leader.HighWatermark >= _highWatermark,
                $"The high watermark moved back from {_highWatermark} to {_leader.HighWatermark}.");
            if (_leader.HighWatermark > _highWatermark)
            {
                Assert.True(
                    _leader.Isr.Length >= _minInSync, "The high watermark moved while too few replicas were in sync.");
            }

            _highWatermark = _leader.HighWatermark;
            // Any ISR member may be elected next, so each must hold all records below the high watermark.
            Assert.All(
                _committed.Isr,
                member => Assert.True(
                    _logEndOffsets[member] >= _highWatermark,
                    $"{member} is in sync and holds {_logEndOffsets[member]} of {_highWatermark}."));
        }

        private void Fetch(int follower)
        {
            _leader.Fetched(follower, follower, _logEndOffsets[follower], _nowMs);
            // An advance of zero simulates a lost response.
            _logEndOffsets[follower] = Math.Min(_logEndOffsets[1], _logEndOffsets[follower] + _random.Next(5));
        }

        /// <summary>
        /// Commits or rejects the proposal. The leader learns of a commit from the response, the metadata, or both.
        /// </summary>
        private void DecideProposal()
        {
            if (_pendingProposal is not { } proposal)
            {
                return;
            }

            if (proposal.PartitionEpoch == _committed.PartitionEpoch && _random.Next(4) == 0)
            {
                _leader.OnResponse(proposal, new IsrResponse(ErrorCode.IneligibleReplica, 0, 0, []), _nowMs);
                _pendingProposal = null;
                return;
            }

            var response = new IsrResponse(ErrorCode.InvalidUpdateVersion, 0, 0, []);
            if (proposal.PartitionEpoch == _committed.PartitionEpoch)
            {
                _committed = _committed with
                {
                    Isr = [.. proposal.Isr.Select(member => member.BrokerId)],
                    PartitionEpoch = proposal.PartitionEpoch + 1
                };
                response = new IsrResponse(ErrorCode.None, 0, _committed.PartitionEpoch, _committed.Isr);
            }

            if (_random.Next(3) > 0)
            {
                _leader.OnResponse(proposal, response, _nowMs);
                _pendingProposal = null;
            }
        }
    }
}
