using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Logs that share a journal, against a list of their records, with a power cut at any moment.</summary>
public sealed class JournalCrashTests
{
    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 25, nightly: 2_500));

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public void A_power_cut_keeps_what_was_flushed_and_brings_back_nothing_that_was_removed(int seed)
    {
        using var run = new Run(seed);
        run.Execute();
    }

    /// <summary>What a log must hold: the record at each offset, and how many of them are durable.</summary>
    private sealed class ExpectedLog(TopicPartition partition)
    {
        public TopicPartition Partition => partition;
        public bool IsCompacted => partition.Partition == 0;
        public List<(byte Key, Guid Value)> Records { get; } = [];
        public long DurableEnd { get; set; }
        public int Epoch { get; set; }
        public bool IsBeingDeleted { get; set; }
    }

    private sealed class Run : IDiskErrorSink, IDisposable
    {
        private const int Steps = 250;
        private const int Keys = 5;

        private static readonly string DataPath = Path.GetFullPath("/data");

        private readonly FaultyDisk _disk = new() { ForgetsNames = true };
        private readonly FakeTimeProvider _time = TestClock.Create();
        private readonly Random _random;
        private readonly ExpectedLog[] _expected;
        private LogDirectory _directory;
        private int _journaledFlushes;
        private List<Log>? _preparedLogs;
        private bool _isVolumeSynced;

        public Run(int seed)
        {
            _random = new Random(seed);
            _expected = [.. Enumerable.Range(0, 3).Select(index => new ExpectedLog(new("orders", index)))];
            _directory = Load(_disk);
        }

        public void Execute()
        {
            for (var step = 0; step < Steps; step++)
            {
                var expected = _expected[_random.Next(_expected.Length)];
                var log = _directory.OpenLog(expected.Partition, GetSettings(expected.Partition));
                ProbeAtSomeOperation();
                Step(expected, log);
                _disk.Fault = null;
            }

            Assert.NotEqual(0, _journaledFlushes);
        }

        public void DiskFailed(string logDirectory, Exception error) => Assert.Fail(error.ToString());

        public void Dispose() => _directory.Dispose();

        private static LogSettings GetSettings(TopicPartition partition) => new()
        {
            AcceptableLossMs = 0,
            SegmentBytes = partition.Partition == 1 ? 1 << 20 : 6000,
            CleanupPolicy = partition.Partition == 0 ? CleanupPolicies.Compact : CleanupPolicies.Delete,
            MinCleanableDirtyRatio = 0,
            FileDeleteDelayMs = 0,
        };

        private void Step(ExpectedLog expected, Log log)
        {
            switch (_random.Next(100))
            {
                case < 40:
                    Append(expected, log);
                    FlushRecords();
                    break;
                case < 52:
                    ContinueVolumeFlush();
                    break;
                case < 55:
                    expected.Epoch++;
                    Append(expected, log);
                    break;
                case < 70:
                    Append(expected, log);
                    break;
                case < 78:
                    _directory.Journal.WriteBack();
                    break;
                case < 80:
                    expected.Epoch++;
                    break;
                case < 83 when !expected.IsCompacted:
                    Truncate(expected, log);
                    break;
                case < 86:
                    Compact();
                    break;
                case < 88 when !expected.IsCompacted:
                    log.AdvanceLogStartOffset(_random.NextInt64(log.FlushedOffset + 1));
                    break;
                case < 89:
                    Delete(expected);
                    break;
                case < 93:
                    _directory.WriteCheckpoints();
                    break;
                case < 95:
                    ProbeWithDamagedJournal();
                    break;
                case < 97:
                    FlushOnFullDisk(expected, log);
                    break;
                default:
                    Restart();
                    break;
            }
        }

        private void Append(ExpectedLog expected, Log log)
        {
            var isLarge = log.Settings.SegmentBytes > 2 * JournalEntry.MaxBatchBytes && _random.Next(15) == 0;
            var value = new byte[isLarge ? JournalEntry.MaxBatchBytes : _random.Next(16, 700)];
            _random.NextBytes(value);
            var key = (byte)_random.Next(Keys);
            using var builder = new RecordBatchBuilder();
            var batch = builder.Add(_time.GetUtcNow().ToUnixTimeMilliseconds(), [key], value).Build();

            expected.Records.Add((key, new Guid(value.AsSpan(0, 16))));
            Assert.Equal(expected.Records.Count - 1, log.Append(batch, expected.Epoch).BaseOffset);
        }

        /// <summary>As a broker does it: one commit, and then the segments that the journal has not taken.</summary>
        private void FlushRecords()
        {
            var logs = _directory.Logs.Values.OrderBy(log => log.TopicPartition.Partition).ToList();
            var unflushed = logs.FindAll(log => log.MustFlush);
            _directory.Journal.Commit(unflushed);
            _journaledFlushes += unflushed.Count(log => !log.MustFlush);
            logs.ForEach(NoteFlushedOffset);
            foreach (var log in unflushed.Where(log => log.MustFlush))
            {
                Journal.FlushSegment(log);
                Assert.False(log.MustFlush);
                NoteFlushedOffset(log);
            }
        }

        /// <summary>Takes one of its three steps, so that anything can happen between them.</summary>
        private void ContinueVolumeFlush()
        {
            if (_preparedLogs is null)
            {
                _preparedLogs = [.. _directory.Logs.Values.OrderBy(log => log.TopicPartition.Partition)];
                _preparedLogs.ForEach(log => log.Flusher.PrepareVolumeFlush());
                _isVolumeSynced = false;
            }
            else if (!_isVolumeSynced)
            {
                using var volume = _disk.TryOpenVolume(DataPath)!;
                volume.Sync();
                _isVolumeSynced = true;
            }
            else
            {
                _preparedLogs.ForEach(log => log.Flusher.OnVolumeSynced());
                _preparedLogs.FindAll(log => !log.IsClosed).ForEach(NoteFlushedOffset);
                _preparedLogs = null;
            }
        }

        private void NoteFlushedOffset(Log log) =>
            _expected[log.TopicPartition.Partition].DurableEnd = log.FlushedOffset;

        private void FlushOnFullDisk(ExpectedLog expected, Log log)
        {
            Append(expected, log);
            _disk.CapacityBytes = _disk.UsedBytes;
            var error = Record.Exception(() => _directory.Journal.Commit([log]));
            _disk.CapacityBytes = long.MaxValue;

            Assert.True(error is null or LogIOException, error?.ToString());
            NoteFlushedOffset(log);
        }

        private void Truncate(ExpectedLog expected, Log log)
        {
            var offset = Math.Max(log.LogStartOffset, log.LogEndOffset - _random.Next(1, 6));
            expected.DurableEnd = Math.Min(expected.DurableEnd, offset);
            // Until the checkpoints are lowered, a power cut makes the log ask the other replicas, and loses nothing.
            log.TruncateTo(offset);
            log.Flush();
            _directory.LowerCheckpoints(log);
            expected.Records.RemoveRange((int)offset, expected.Records.Count - (int)offset);
            expected.Epoch++;
        }

        private void Compact()
        {
            foreach (var log in _directory.Logs.Values.Where(log => log.TopicPartition.Partition == 0))
            {
                log.OnHighWatermark(log.FlushedOffset);
            }

            var settings = new CleanerSettings { DedupeBufferSize = 1 << 16 };
            using var cleaner = new LogCleaner(() => [_directory], () => settings, _time, NullLogger.Instance);
            cleaner.CleanNext();
        }

        private void Delete(ExpectedLog expected)
        {
            expected.IsBeingDeleted = true;
            _directory.DeleteLog(expected.Partition);
            _expected[expected.Partition.Partition] = new ExpectedLog(expected.Partition);
        }

        private void Restart()
        {
            switch (_random.Next(3))
            {
                case 0:
                    _directory.Close();
                    Assert.DoesNotContain(_disk.AllFiles, path => path.Contains("journal", StringComparison.Ordinal));
                    break;
                case 1:
                    _directory.Dispose();
                    _disk.ForgetProcess();
                    break;
                default:
                    _directory.Dispose();
                    _disk.Crash(_random);
                    break;
            }

            _directory = Load(_disk);
            _disk.Fault = null;
            Verify(_directory);
            foreach (var expected in _expected)
            {
                var end = (int)(_directory.Logs.GetValueOrDefault(expected.Partition)?.LogEndOffset ?? 0);
                expected.Records.RemoveRange(end, expected.Records.Count - end);
                expected.DurableEnd = end;
                expected.Epoch++;
            }
        }

        private void ProbeAtSomeOperation()
        {
            var operationsLeft = _random.Next(_random.Next(2) == 0 ? 8 : 80);
            _disk.Fault = (_, _) =>
            {
                operationsLeft--;
                if (operationsLeft == -1)
                {
                    using var copy = Load(_disk.CopyAfterCrash(_random));
                    Verify(copy);
                }
            };
        }

        /// <summary>Records may then be missing, which other replicas have. None may be wrong.</summary>
        private void ProbeWithDamagedJournal()
        {
            var disk = _disk.CopyAfterCrash(_random);
            foreach (var path in disk.AllFiles.Where(path => Path.GetFileName(path) is "journal.0" or "journal.1"))
            {
                FileDamage.Apply(disk, path, _random);
            }

            using var copy = Load(disk);
            foreach (var (partition, log) in copy.Logs)
            {
                var expected = _expected[partition.Partition].Records;
                var intactEnd = log.Repair.Damage.FirstOrDefault()?.From ?? log.LogEndOffset;
                Assert.All(ReadRecords(log, intactEnd), record => Assert.Equal(expected[record.Key], record.Value));
            }
        }

        private void Verify(LogDirectory directory)
        {
            foreach (var expected in _expected.Where(expected => !expected.IsBeingDeleted))
            {
                if (directory.Logs.GetValueOrDefault(expected.Partition) is not { } log)
                {
                    Assert.Equal(0, expected.DurableEnd);
                    continue;
                }

                Assert.Empty(log.Repair.Damage);
                Assert.InRange(log.LogEndOffset, expected.DurableEnd, expected.Records.Count);
                var stored = ReadRecords(log, log.LogEndOffset);
                Assert.All(stored, record => Assert.Equal(expected.Records[record.Key], record.Value));
                var offsets = Enumerable.Range(0, (int)log.LogEndOffset).Skip((int)log.LogStartOffset);
                var required = expected.IsCompacted
                    ? offsets.Reverse().DistinctBy(offset => expected.Records[offset].Key)
                    : offsets;
                Assert.Empty(required.Except(stored.Keys));
            }
        }

        private static Dictionary<int, (byte Key, Guid Value)> ReadRecords(Log log, long endOffset)
        {
            var records = new Dictionary<int, (byte Key, Guid Value)>();
            if (log.LogStartOffset < endOffset)
            {
                LogReplay.Run(LogFixture.ReadAll(log, until: endOffset, maxBytes: 1 << 16), 0, (in header, in record) =>
                    records.Add((int)header.BaseOffset + record.OffsetDelta, (record.Key[0], new(record.Value[..16]))));
            }

            return records;
        }

        private LogDirectory Load(FaultyDisk disk)
        {
            var environment = new LogEnvironment(disk, _time, new Random(_random.Next()), this)
            {
                JournalFileBytes = (Min: 4000, Max: 8000),
            };
            var isOpen = LogDirectory.TryOpen(DataPath, "cluster", 1, environment, out var opened, out var problem);
            Assert.True(isOpen, problem);
            opened!.LoadLogs(GetSettings, threads: 1);
            return opened;
        }
    }
}
