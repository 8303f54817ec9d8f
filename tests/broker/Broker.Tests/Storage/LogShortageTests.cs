using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// Runs seeded log operations under injected resource shortages (disk space, file descriptors, memory), and compares
/// the result with a reference log that has no shortages.
/// </summary>
public sealed class LogShortageTests
{
    private const int Steps = 200;

    /// <summary>Seeds 2112 and 2797 cut the power after an interrupted truncation of a transaction index.</summary>
    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 60, nightly: 3_000).Union([2112, 2797]));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void An_operation_retried_after_a_shortage_takes_effect_exactly_once(int seed)
    {
        var run = new Run(seed);
        for (var step = 0; step < Steps; step++)
        {
            run.TakeStep();
            run.CompareLogs();
        }

        Assert.True(run.Shortages.Failures > 0);
    }

    [Theory]
    [InlineData("Space")]
    [InlineData("Descriptors")]
    [InlineData("Memory")]
    [InlineData("Files")]
    public void A_shortage_at_any_step_of_a_compaction_loses_no_key(string resource)
    {
        // Start the shortage one step later each time, until the compaction finishes without hitting it.
        for (var step = 0; ; step++)
        {
            var log = CreateDirtyLog();
            var shortages = new DiskShortages(log.Fixture.Disk);
            shortages.Begin(Enum.Parse<ScarceResource>(resource), afterUses: step, failures: 1 + (step % 3));
            var error = Record.Exception(() => log.Clean());
            shortages.End();
            Assert.True(error is null or IOException or OutOfMemoryException, $"{error}");
            if (log.Log.IsInterrupted)
            {
                log.Fixture.Replace(log.Log.Reopen());
            }

            log.AssertMatchesHistory();
            log.Clean();
            log.AssertMatchesHistory();
            Assert.Empty(log.Fixture.Failures);
            if (shortages.Failures == 0)
            {
                return;
            }
        }
    }

    [Fact]
    public void A_reopened_log_deduplicates_a_retried_batch_with_an_old_timestamp()
    {
        var fixture = new LogFixture();
        var batch = Batches.Idempotent(producerId: 1, epoch: 0, sequence: 0, timestampMs: 1);
        fixture.Append(batch);
        fixture.Log.Interrupt(new LogIOException("A roll has failed.", DiskErrors.NoDescriptor()));
        fixture.Replace(fixture.Log.Reopen());
        fixture.Log.ExpireProducers();
        Assert.True(fixture.Append(batch).IsDuplicate);
    }

    [Fact]
    public void A_reopened_log_deduplicates_every_in_flight_batch_across_a_roll()
    {
        var fixture = new LogFixture();
        var batches = Enumerable.Range(0, 5)
            .Select(sequence => Batches.Idempotent(producerId: 1, epoch: 0, sequence))
            .ToList();
        foreach (var batch in batches)
        {
            fixture.Append(batch);
            fixture.Append(Batches.Plain(valueBytes: 700_000));
        }

        fixture.Log.Roll();
        fixture.Log.Flush();
        fixture.Log.Interrupt(new LogIOException("A roll has failed.", DiskErrors.NoDescriptor()));
        fixture.Replace(fixture.Log.Reopen());
        Assert.All(batches, batch => Assert.True(fixture.Append(batch).IsDuplicate));
    }

    private static CompactedLog CreateDirtyLog()
    {
        var log = new CompactedLog(new LogSettings { SegmentBytes = 600 });
        for (var round = 0; round < 8; round++)
        {
            log.Put($"key {round % 3}", log.NextValue());
            log.Transact(producerId: 1, commit: round % 2 == 0, ($"key {round % 5}", log.NextValue()));
        }

        return log;
    }

    private sealed class Run : IDiskErrorSink
    {
        private const int MaxAttempts = 100;
        private static readonly TopicPartition Orders = new("orders", 0);

        private readonly Random _random;
        private readonly LogFixture _model;
        private readonly FaultyDisk _disk;
        private readonly LogEnvironment _environment;
        private LogDirectory _directory;
        private long _producer;
        private int _epoch;

        public Run(int seed)
        {
            _random = new Random(seed);
            _model = new LogFixture(new LogSettings
            {
                SegmentBytes = _random.Next(400, 2000),
                IndexIntervalBytes = 100,
                FileDeleteDelayMs = 0,
            });
            _disk = new FaultyDisk(DiskRules.Of(DiskRules.Systems[seed % 3]))
            {
                OpenFiles = new OpenFiles(max: 1 + (seed % 4)),
            };
            _environment = _model.Environment with { Disk = _disk, Errors = this };
            Shortages = new DiskShortages(_disk);
            _directory = LoadDirectory();
            _directory.BindNewLog(_directory.OpenLog(Orders, _model.Settings), Uuid.New(_random));
        }

        public DiskShortages Shortages { get; }

        private Log Log => _directory.Logs[Orders];

        public void DiskFailed(string logDirectory, Exception error) =>
            Assert.Fail($"A shortage counts as a failed disk: {error}");

        public void TakeStep()
        {
            switch (_random.Next(14))
            {
                case < 5:
                    Append(Batches.Idempotent(++_producer, 0, 0, records: 1));
                    break;
                case 5:
                    Append(Batches.Idempotent(++_producer, 0, 0, records: 1, transactional: true));
                    AbortTransaction();
                    break;
                case 6:
                    ApplyToBothLogs(log => log.Roll());
                    break;
                case 7:
                    ApplyToBothLogs(log => log.Flush());
                    RetryOnShortage(_directory.WriteCheckpoints);
                    break;
                case 8:
                    Truncate();
                    break;
                case 9:
                    var start = _random.NextInt64(Log.LogStartOffset, Log.HighWatermark + 1);
                    ApplyToBothLogs(log => log.AdvanceLogStartOffset(start));
                    RetryOnShortage(() => _directory.PersistLogStart(Log));
                    ApplyToBothLogs(log => log.DeleteFilesDue());
                    break;
                case 10:
                    _epoch++;
                    ApplyToBothLogs(log => log.AssignLeaderEpoch(_epoch));
                    break;
                case 11 or 12:
                    ApplyToBothLogs(log => log.OnHighWatermark(log.LogEndOffset));
                    break;
                default:
                    CutPowerAfterFlush();
                    break;
            }
        }

        public void CompareLogs()
        {
            var expected = _model.Log;
            Assert.Equal((expected.LogStartOffset, expected.LogEndOffset), (Log.LogStartOffset, Log.LogEndOffset));
            Assert.Equal(expected.HighWatermark, Log.HighWatermark);
            Assert.Equal(LogFixture.ReadAll(expected), LogFixture.ReadAll(Log));
            Assert.Equal(GetAbortMarkerOffsets(expected), GetAbortMarkerOffsets(Log));
            Assert.False(Log.Repair.IsNeeded);
            Assert.False(Log.Completeness.MayBeIncomplete);
        }

        private static IEnumerable<long> GetAbortMarkerOffsets(Log log) =>
            log.AbortedTransactions(log.LogStartOffset, log.LogEndOffset)
                .Select(aborted => aborted.LastOffset)
                .Where(at => at > log.LogStartOffset);

        private void Append(byte[] batch) =>
            ApplyToBothLogs(log => Assert.Equal(ErrorCode.None, log.Append(batch, _epoch).Error));

        private void AbortTransaction()
        {
            var offset = Log.LogEndOffset;
            ApplyToBothLogs(log =>
            {
                // The log does not deduplicate markers, so a retry must not append the marker again.
                if (log.LogEndOffset == offset)
                {
                    log.Append(Batches.Marker(_producer, 0, commit: false), _epoch, AppendOrigin.Coordinator);
                }
            });
        }

        /// <summary>Truncates with the same steps as a follower: truncate, flush, lower the checkpoints.</summary>
        private void Truncate()
        {
            var offset = _random.NextInt64(Log.HighWatermark, Log.LogEndOffset + 3);
            var startsOver = offset > Log.LogEndOffset;
            ApplyToBothLogs(log =>
            {
                if (startsOver)
                {
                    log.TruncateFullyAndStartAt(offset);
                }
                else
                {
                    log.TruncateTo(offset);
                }

                log.Flush();
            });
            RetryOnShortage(() => _directory.LowerCheckpoints(Log));
            Log.OnHighWatermark(_model.Log.HighWatermark);
            _epoch++;
        }

        private void CutPowerAfterFlush()
        {
            RetryOnShortage(() => Log.Flush());
            _directory.Dispose();
            _disk.Crash(_random);
            _directory = LoadDirectory();
            Assert.Equal(0, Log.Completeness.ExpectedEndOffset);
            Log.Completeness.MarkComplete();
            Log.OnHighWatermark(_model.Log.HighWatermark);
        }

        private LogDirectory LoadDirectory()
        {
            Assert.True(
                LogDirectory.TryOpen(
                    "/data", "AAAAAAAAAAAAAAAAAAAAAQ", 1, _environment, out var directory, out var problem),
                problem);
            directory!.LoadLogs(_ => _model.Settings, threads: 1);
            return directory;
        }

        private void ApplyToBothLogs(Action<Log> operation)
        {
            operation(_model.Log);
            RetryOnShortage(() => operation(Log));
        }

        /// <summary>Any attempt, including the reopening of an interrupted log, may hit a new shortage.</summary>
        private void RetryOnShortage(Action operation)
        {
            for (var attempt = 0; ; attempt++)
            {
                try
                {
                    if (_random.Next(4) > 0)
                    {
                        Shortages.BeginAny(_random);
                    }

                    if (Log.IsInterrupted)
                    {
                        _directory.ReopenLog(Log);
                    }

                    operation();
                    return;
                }
                catch (LogIOException) when (attempt < MaxAttempts)
                {
                    Assert.False(Log.HasDiskFailed);
                }
                finally
                {
                    Shortages.End();
                }
            }
        }
    }
}
