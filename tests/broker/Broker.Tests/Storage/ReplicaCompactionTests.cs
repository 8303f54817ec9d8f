using System.Text;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// Seeded histories of a partition on two brokers that each compact their own log, while transactions are open, records
/// wait to be committed and the leader changes.
/// </summary>
public sealed class ReplicaCompactionTests
{
    private const int Steps = 400;

    /// <summary>In seed 704 no cleaner finds work within <see cref="Steps"/>.</summary>
    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 20, nightly: 3_000).Union([704]));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Both_replicas_show_the_written_state_to_read_committed_consumers(int seed)
    {
        var run = new Run(seed);
        // A transaction that stays open for long can keep the cleaners idle.
        for (var step = 0; step < Steps || (run.Passes == 0 && step < 10 * Steps); step++)
        {
            run.Step();
        }

        run.CatchUp();
        run.AssertReplicasMatchWrittenState();
        Assert.InRange(run.Passes, 1, Steps);
    }

    /// <param name="ProducerId">-1 if the batch is not transactional.</param>
    /// <param name="Commits">True for a commit marker, false for an abort marker, null for a data record.</param>
    private sealed record Written(long Offset, long ProducerId, bool? Commits, string Key, string? Value);

    private sealed class Run
    {
        private const long Hour = 3_600_000;

        private readonly Random _random;
        private readonly CleanerSettings _settings;
        private readonly HashSet<long> _producersInTransaction = [];
        private LogFixture _leader;
        private LogFixture _follower;
        private List<Written> _written = [];
        private int _epoch;
        private int _nextValueNumber;

        public Run(int seed)
        {
            _random = new Random(seed);
            _settings = new CleanerSettings { DedupeBufferSize = _random.Next(4, 60) * OffsetMap.EntryBytes };
            _leader = CreateReplica(seed);
            _follower = CreateReplica(seed + 1);
        }

        public int Passes { get; private set; }

        public void Step()
        {
            switch (_random.Next(20))
            {
                case < 8:
                    Write(producerId: -1);
                    break;
                case < 11:
                    Write(_random.Next(3));
                    break;
                case < 13:
                    EndOneTransaction();
                    break;
                case < 16:
                    Copy(_random.Next(1, 600));
                    break;
                case 16:
                    Clean(_random.Next(2) == 0 ? _leader : _follower);
                    break;
                case 17:
                    (_random.Next(2) == 0 ? _leader : _follower).Log.Roll();
                    break;
                case 18:
                    CatchUp();
                    AssertReplicasMatchWrittenState();
                    break;
                case 19 when _random.Next(2) == 0:
                    // Let delete.retention.ms expire, even if the follower is far behind.
                    AdvanceMs(Hour);
                    break;
                default:
                    ChangeLeader();
                    break;
            }
        }

        public void CatchUp()
        {
            do Copy(1000);
            while (_follower.Log.LogEndOffset != _leader.Log.LogEndOffset);
        }

        public void AssertReplicasMatchWrittenState()
        {
            foreach (var replica in (LogFixture[])[_leader, _follower])
            {
                var log = replica.Log;
                var stable = log.LastStableOffset(log.HighWatermark);
                Assert.Equal(
                    GetLatestValues(SelectCommitted(_written).Where(record => record.Offset < stable)),
                    GetLatestValues(Read(log, stable)));
            }
        }

        private static LogFixture CreateReplica(int seed)
        {
            var random = new Random(seed);
            return new LogFixture(
                new LogSettings
                {
                    CleanupPolicy = CleanupPolicies.Compact,
                    SegmentBytes = random.Next(600, 2500),
                    IndexIntervalBytes = random.Next(300),
                    DeleteRetentionMs = Hour / 2,
                },
                seed);
        }

        private void Write(long producerId)
        {
            using var builder = producerId < 0
                ? new RecordBatchBuilder()
                : new RecordBatchBuilder
                {
                    ProducerId = producerId,
                    ProducerEpoch = 0,
                    BaseSequence = 0,
                    IsTransactional = true,
                };
            var records = Enumerable.Range(0, _random.Next(1, 4)).Select(_ => CreateRandomRecord()).ToList();
            foreach (var (key, value) in records)
            {
                var valueBytes = value is null ? null : Encoding.ASCII.GetBytes(value);
                builder.Add(_leader.Environment.NowMs, Encoding.ASCII.GetBytes(key), valueBytes);
            }

            var first = Append(builder.Build());
            _written.AddRange(
                records.Select(
                    (record, i) => new Written(first + i, producerId, Commits: null, record.Key, record.Value)));
            if (producerId >= 0)
            {
                _producersInTransaction.Add(producerId);
            }
        }

        private (string Key, string? Value) CreateRandomRecord()
        {
            var key = $"key {_random.Next(12)}";
            if (_random.Next(4) == 0)
            {
                return (key, null);
            }

            var number = _nextValueNumber++;
            return (key, $"value {number}");
        }

        private void EndOneTransaction()
        {
            if (_producersInTransaction.Count == 0)
            {
                return;
            }

            var producerId = _producersInTransaction.Order().First();
            var commits = _random.Next(2) == 0;
            _producersInTransaction.Remove(producerId);
            var offset = Append(Batches.Marker(producerId, 0, commits, timestampMs: _leader.Environment.NowMs));
            _written.Add(new Written(offset, producerId, commits, "", null));
        }

        // Appends as a coordinator to skip the sequence checks, which this test does not cover.
        private long Append(byte[] batch)
        {
            var result = _leader.Append(batch, _epoch, AppendOrigin.Coordinator);
            Assert.True(result.Error == ErrorCode.None, result.Message);
            return result.BaseOffset;
        }

        private void Copy(int maxBytes)
        {
            new LogCopy(_leader.Log, _follower.Log).CopyNextBatches(maxBytes);
            var committed = Math.Max(
                _leader.Log.HighWatermark, Math.Min(_leader.Log.LogEndOffset, _follower.Log.LogEndOffset));
            _leader.Log.OnHighWatermark(committed);
            _follower.Log.OnHighWatermark(
                Math.Max(_follower.Log.HighWatermark, Math.Min(committed, _follower.Log.LogEndOffset)));
        }

        private void Clean(LogFixture replica)
        {
            if (replica.Log.Compaction.FindCleanable() is not { } cleanable)
            {
                return;
            }

            using var cleaning = new CompactionPass(
                replica.Log,
                cleanable,
                _settings,
                new CleanerThrottle(replica.Time, () => double.MaxValue, CancellationToken.None));
            Assert.NotNull(cleaning.Run());
            Passes++;
        }

        private void ChangeLeader()
        {
            if (_follower.Log.LogEndOffset < _leader.Log.HighWatermark || !LogCopy.IsPartOf(_follower.Log, _leader.Log))
            {
                return;
            }

            (_leader, _follower) = (_follower, _leader);
            _leader.Log.AssignLeaderEpoch(++_epoch);
            _written = _written.FindAll(record => record.Offset < _leader.Log.LogEndOffset);
            _producersInTransaction.Clear();
            foreach (var record in _written.Where(record => record.ProducerId >= 0))
            {
                if (record.Commits is null)
                {
                    _producersInTransaction.Add(record.ProducerId);
                }
                else
                {
                    _producersInTransaction.Remove(record.ProducerId);
                }
            }
        }

        private void AdvanceMs(long ms)
        {
            _leader.Time.AdvanceMs(ms);
            _follower.Time.AdvanceMs(ms);
        }

        private static IEnumerable<Written> SelectCommitted(List<Written> written) => written.Where((record, i) =>
        {
            var isMarker = record.Commits is not null;
            if (isMarker)
            {
                return false;
            }

            if (record.ProducerId < 0)
            {
                return true;
            }

            var marker = written.Skip(i)
                .FirstOrDefault(later => later.ProducerId == record.ProducerId && later.Commits is not null);
            return marker?.Commits == true;
        });

        private static List<Written> Read(Log log, long stable)
        {
            var aborted = new CleanerTransactions(log.AbortedTransactions(0, stable));
            var records = new List<Written>();
            LogReplay.Run(log, log.LogStartOffset, stable, (in RecordBatchHeader header, in RecordView record) =>
            {
                if (!aborted.IsAborted(header))
                {
                    var offset = header.BaseOffset + record.OffsetDelta;
                    var key = Encoding.ASCII.GetString(record.Key);
                    var value = record.HasValue ? Encoding.ASCII.GetString(record.Value) : null;
                    records.Add(new Written(offset, ProducerId: -1, Commits: null, key, value));
                }
            });
            return records;
        }

        private static SortedDictionary<string, string> GetLatestValues(IEnumerable<Written> records)
        {
            var state = new SortedDictionary<string, string>(StringComparer.Ordinal);
            foreach (var record in records)
            {
                if (record.Value is null)
                {
                    state.Remove(record.Key);
                }
                else
                {
                    state[record.Key] = record.Value;
                }
            }
            return state;
        }
    }
}
