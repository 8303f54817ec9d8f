using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// Seeded histories of a compacted log, in which the machine loses power at every single file operation of a pass.
/// </summary>
[Trait("Set", "Full")]
public sealed class CompactionCrashTests
{
    private const int Steps = 40;

    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 5, nightly: 1_000));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_power_loss_at_any_step_of_a_pass_preserves_the_state(int seed)
    {
        var crashes = 0;
        for (var cutAt = 1; new Run(seed).TryInterruptAt(cutAt); cutAt++)
        {
            crashes++;
        }

        Assert.InRange(crashes, 10, 10_000);
    }

    /// <summary>The disk works again afterwards, so that the cleaner can delete files while it tidies up.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_single_failed_operation_in_a_pass_preserves_the_state(int seed)
    {
        var failures = 0;
        for (var failAt = 1; new Run(seed).TryInterruptAt(failAt, failsOnce: true); failAt++)
        {
            failures++;
        }

        Assert.InRange(failures, 10, 10_000);
    }

    private sealed class Run
    {
        private readonly Random _random;
        private readonly CompactedLog _log;
        private long _checkpoint;

        public Run(int seed)
        {
            _random = new Random(seed);
            var settings = new LogSettings
            {
                SegmentBytes = _random.Next(600, 2500),
                IndexIntervalBytes = _random.Next(300),
                DeleteRetentionMs = 1000,
                FileDeleteDelayMs = _random.Next(2) * 500,
            };
            _log = new CompactedLog(settings, seed)
            {
                Settings = new CleanerSettings { DedupeBufferSize = _random.Next(4, 60) * OffsetMap.EntryBytes }
            };
        }

        /// <returns>False if the last pass completed in fewer disk operations than the given number.</returns>
        public bool TryInterruptAt(int operations, bool failsOnce = false)
        {
            for (var round = _random.Next(1, 4); round > 0; round--)
            {
                Write();
                Clean();
                _log.AssertMatchesHistory();
            }
            Write();
            _log.Log.Flush();
            var left = operations;
            _log.Fixture.Disk.Fault = (operation, _) =>
            {
                if (operation == DiskOperation.Read)
                {
                    return;
                }

                left--;
                // After a power loss, all later operations fail too.
                var fails = failsOnce ? left == 0 : left <= 0;
                if (fails)
                {
                    throw new IOException("The power is gone.");
                }
            };
            var isCutOff = !TryClean();
            _log.Fixture.Disk.Fault = null;
            Crash();
            _log.AssertMatchesHistory();
            Write();
            Clean();
            _log.AssertMatchesHistory();
            return isCutOff;
        }

        private void Write()
        {
            for (var step = 0; step < Steps; step++)
            {
                switch (_random.Next(12))
                {
                    case < 7:
                        _log.Put(CreateRandomRecords(), (CompressionCodec)_random.Next(5));
                        break;
                    case < 10:
                        _log.Transact(_random.Next(3), commit: _random.Next(2) == 0, CreateRandomRecords());
                        break;
                    case 10:
                        _log.Log.Roll();
                        break;
                    default:
                        _log.Fixture.Time.AdvanceMs(_random.Next(700));
                        _log.Log.DeleteFilesDue();
                        break;
                }
            }
        }

        private (string Key, string? Value)[] CreateRandomRecords() =>
            [
                .. Enumerable.Range(0, _random.Next(1, 5))
                    .Select(_ => ($"key {_random.Next(12)}", _random.Next(4) == 0 ? null : _log.NextValue())),
            ];

        private void Clean()
        {
            if (_log.Clean() is { } report && _random.Next(2) == 0)
            {
                _checkpoint = report.Until;
            }
        }

        private bool TryClean()
        {
            try
            {
                Clean();
                return true;
            }
            catch (IOException)
            {
                return false;
            }
        }

        private void Crash()
        {
            var fixture = _log.Fixture;
            var end = _log.Log.LogEndOffset;
            var synced = _log.Log.RecoveryPoint;
            _log.Log.Dispose();
            fixture.Disk.Crash(_random);
            // The checkpoints of the log directory may be arbitrarily stale.
            fixture.Replace(
                fixture.Open(
                    cleanShutdown: false, recoveryPoint: _random.Next(2) * synced, cleanedOffset: _checkpoint));
            Assert.Equal(end, _log.Log.LogEndOffset);
            _log.Log.OnHighWatermark(end);
            Assert.Null(_log.Log.FirstUnstableOffset);
        }
    }
}
