using Milena.Broker.Sharing;
using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Replication.Sharing;

/// <summary>Checks that each record has exactly one outcome under random consumer actions and failovers.</summary>
[Trait("Set", "Full")]
public sealed class SharePartitionModelTests
{
    private const int Members = 4;

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 20, nightly: 5_000)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Records_are_never_lost_acquired_by_two_members_or_redelivered_after_acceptance(int seed)
    {
        var run = new Run(new Random(seed));
        for (var step = 0; step < 400; step++)
        {
            run.Step();
        }

        run.Drain();
    }

    /// <summary>A log, consumers, and a share partition whose leader changes now and then.</summary>
    private sealed class Run(Random random)
    {
        private readonly ShareLimits _limits = new(random.Next(20, 200), random.Next(2, 7), LockMs: 1_000)
        {
            ReleaseBackoffMs = random.Next(2) * 100,
            MaxReleaseBackoffMs = 500,
            KeepsDeadLetters = random.Next(2) == 0,
        };

        private readonly bool _isStrict = random.Next(2) == 0;
        private readonly List<LogBatch> _log = [];

        /// <summary>
        /// The owner and expiry time of each acquisition lock, by offset.
        /// </summary>
        private readonly Dictionary<long, (string Member, long UntilMs)> _locks = [];
        private readonly Dictionary<long, int> _deliveries = [];
        private readonly HashSet<long> _accepted = [];
        private readonly HashSet<long> _rejected = [];
        private readonly HashSet<long> _deadLettered = [];

        /// <summary>The dead letters that are being written.</summary>
        private List<DeadLetter> _pendingDeadLetters = [];
        private SharePartition _partition = new(new(1, 1, 1), 0, []);
        private (long Start, List<StateBatch> Batches) _written = (0, []);
        private long _logStart;
        private long _nowMs;
        private bool _isInitialized;

        private long LogEnd => _log.Count == 0 ? 0 : _log[^1].Last + 1;

        public void Step()
        {
            if (!_isInitialized)
            {
                ChangeLeader();
            }

            _nowMs += random.Next(60);
            switch (random.Next(100))
            {
                case < 12:
                    Produce();
                    break;
                case < 55:
                    Fetch($"member-{random.Next(Members)}", random.Next(1, 30));
                    break;
                case < 85:
                    AcknowledgeRandomRange($"member-{random.Next(Members)}");
                    break;
                case < 90:
                    Leave($"member-{random.Next(Members)}");
                    break;
                case < 95:
                    _partition.Expire(_nowMs);
                    break;
                case < 97:
                    _logStart = Math.Max(_logStart, Math.Min(LogEnd, _partition.StartOffset + random.Next(10)));
                    _partition.LogStartMoved(_logStart);
                    break;
                default:
                    ChangeLeader();
                    break;
            }

            PersistState();
            CheckInvariants();
        }

        /// <summary>Accepts the remaining records, then asserts that every record is accounted for.</summary>
        public void Drain()
        {
            for (var round = 0; _partition.StartOffset < LogEnd; round++)
            {
                Assert.True(round < 10_000, $"Records from {_partition.StartOffset} on are never delivered.");
                _nowMs += 2_000;
                _partition.Expire(_nowMs);
                RemoveLocks(recordLock => recordLock.UntilMs <= _nowMs);
                foreach (var range in Fetch("member-0", 50))
                {
                    Assert.Equal(
                        ErrorCode.None,
                        _partition.Acknowledge(
                            "member-0", [new(range.First, range.Last, [(sbyte)AcknowledgeType.Accept])], _nowMs));
                    Accept(range.First, range.Last);
                }

                PersistState();
                CheckInvariants();
            }

            foreach (var offset in _log.Where(batch => batch.HasRecords)
                .SelectMany(batch => Offsets(batch.First, batch.Last)))
            {
                Assert.True(IsAccountedFor(offset), $"Record {offset} is lost.");
            }
        }

        private bool IsAccountedFor(long offset)
        {
            if (_accepted.Contains(offset) || offset < _logStart)
            {
                return true;
            }

            if (_limits.KeepsDeadLetters)
            {
                return _deadLettered.Contains(offset);
            }

            return _rejected.Contains(offset) || _deliveries.GetValueOrDefault(offset) >= _limits.MaxDeliveries;
        }

        private static IEnumerable<long> Offsets(long first, long last) =>
            Enumerable.Range(0, (int)(last - first + 1)).Select(index => first + index);

        private void Produce()
        {
            for (var count = random.Next(1, 4); count > 0; count--)
            {
                // Compaction leaves gaps between batches.
                var first = LogEnd + (random.Next(8) == 0 ? random.Next(1, 6) : 0);
                _log.Add(new(first, first + random.Next(12), HasRecords: random.Next(8) > 0));
            }
        }

        private List<AcquiredRange> Fetch(string member, int maxRecords)
        {
            if (_partition.NextOffset(_nowMs) is not { } from || from >= LogEnd)
            {
                return [];
            }

            var read = _log.Where(batch => batch.Last >= from).Take(random.Next(1, 6)).ToList();
            var taken = _partition.Acquire(member, from, read, maxRecords, _isStrict, _nowMs);
            foreach (var range in taken)
            {
                foreach (var offset in Offsets(range.First, range.Last))
                {
                    Assert.Contains(_log, batch => batch.HasRecords && batch.First <= offset && batch.Last >= offset);
                    Assert.False(
                        _locks.TryGetValue(offset, out var recordLock) && recordLock.UntilMs > _nowMs,
                        $"Record {offset} is in two hands.");
                    var archived = _limits.KeepsDeadLetters ? _deadLettered : _rejected;
                    Assert.False(
                        _accepted.Contains(offset) || archived.Contains(offset), $"Record {offset} has returned.");
                    _locks[offset] = (member, _nowMs + _limits.LockMs);
                    _deliveries[offset] = _deliveries.GetValueOrDefault(offset) + 1;
                    Assert.InRange(range.DeliveryCount, 1, _limits.MaxDeliveries);
                }
            }

            Assert.True(!_isStrict || taken.Sum(range => range.Last - range.First + 1) <= maxRecords);
            return taken;
        }

        private void AcknowledgeRandomRange(string member)
        {
            var acquired = _partition.InFlightRanges.Where(
                range => range.State == DeliveryState.Acquired && range.Member == member).ToList();
            if (acquired.Count == 0)
            {
                return;
            }

            var range = acquired[random.Next(acquired.Count)];
            var first = range.First + random.Next((int)range.Count);
            var last = first + random.Next((int)(range.Last - first) + 1);
            var types = random.Next(2) == 0
                ? [(sbyte)random.Next(1, 5)]
                : Offsets(first, last).Select(_ => (sbyte)random.Next(1, 5)).ToArray();
            Assert.Equal(
                ErrorCode.InvalidRecordState, _partition.Acknowledge("another", [new(first, last, types)], _nowMs));
            Assert.Equal(ErrorCode.None, _partition.Acknowledge(member, [new(first, last, types)], _nowMs));
            foreach (var offset in Offsets(first, last))
            {
                switch ((AcknowledgeType)types[types.Length == 1 ? 0 : (int)(offset - first)])
                {
                    case AcknowledgeType.Accept:
                        Accept(offset, offset);
                        break;
                    case AcknowledgeType.Reject:
                        _rejected.Add(offset);
                        _locks.Remove(offset);
                        break;
                    case AcknowledgeType.Release:
                        _locks.Remove(offset);
                        break;
                    default:
                        _locks[offset] = (member, _nowMs + _limits.LockMs);
                        break;
                }
            }
        }

        private void Accept(long first, long last)
        {
            foreach (var offset in Offsets(first, last))
            {
                _accepted.Add(offset);
                _locks.Remove(offset);
            }
        }

        private void Leave(string member)
        {
            _partition.Release(member, _nowMs);
            RemoveLocks(recordLock => recordLock.Member == member);
        }

        private void RemoveLocks(Func<(string Member, long UntilMs), bool> isOver)
        {
            foreach (var offset in _locks.Where(hand => isOver(hand.Value)).Select(hand => hand.Key).ToList())
            {
                _locks.Remove(offset);
            }
        }

        /// <summary>
        /// Simulates the share coordinator, and a dead-letter topic whose writes take one step and are often partial.
        /// </summary>
        private void PersistState()
        {
            if (_pendingDeadLetters.Count > 0)
            {
                var end = random.Next(2) == 0
                    ? long.MaxValue
                    : random.NextInt64(_pendingDeadLetters[0].First, _pendingDeadLetters[^1].Last + 1);
                _deadLettered.UnionWith(
                    _pendingDeadLetters.SelectMany(letter => Offsets(letter.First, letter.Last))
                        .Where(offset => offset < end));
                _partition.SettleDeadLetters(_pendingDeadLetters, end, _nowMs);
            }

            _pendingDeadLetters = _partition.TakeDeadLetters();
            if (_partition.TakeChanges() is { } change)
            {
                Assert.True(StateBatches.AreInOrder(change.Batches));
                _written = (change.StartOffset,
                    StateBatches.Merge(_written.Batches, change.Batches, change.StartOffset));
            }
        }

        /// <summary>Simulates a failover, which keeps only the persisted state and drops all locks.</summary>
        private void ChangeLeader()
        {
            _isInitialized = true;
            _partition = new SharePartition(_limits, _written.Start, _written.Batches);
            _partition.LogStartMoved(_logStart);
            _locks.Clear();
            _pendingDeadLetters = [];
        }

        private void CheckInvariants()
        {
            var next = _partition.StartOffset;
            foreach (var range in _partition.InFlightRanges)
            {
                Assert.Equal(next, range.First);
                next = range.Last + 1;
            }

            Assert.Equal(next, _partition.EndOffset);
            Assert.True(_partition.EndOffset <= LogEnd);
            foreach (var (offset, hand) in _locks.Where(
                hand => hand.Value.UntilMs > _nowMs && hand.Key >= _partition.StartOffset))
            {
                Assert.Contains(
                    _partition.InFlightRanges,
                    range => range.First <= offset
                        && range.Last >= offset
                        && range.State == DeliveryState.Acquired
                        && range.Member == hand.Member);
            }
        }
    }
}
