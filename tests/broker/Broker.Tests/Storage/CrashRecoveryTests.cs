using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// Runs seeded random log operations and crashes, and compares the log with a model list of batches.
/// </summary>
public sealed class CrashRecoveryTests
{
    private const int Steps = 150;
    private const int Producers = 3;

    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 60, nightly: 6_000));

    public static TheoryData<int> OftenSyncedSeeds() => new(TestProfile.Seeds(usual: 15, nightly: 1_500));

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public void The_log_is_a_prefix_of_what_was_appended_and_what_was_synced_survives(int seed) =>
        new Run(seed, syncsOften: false).Execute();

    [Theory]
    [MemberData(nameof(OftenSyncedSeeds))]
    [Trait("Set", "Full")]
    public void An_often_synced_log_is_a_prefix_of_what_was_appended_and_what_was_synced_survives(int seed) =>
        new Run(seed, syncsOften: true).Execute();

    [Fact]
    public void Recovery_rebuilds_leader_epochs_from_batches_if_the_checkpoint_disagrees()
    {
        var fixture = new LogFixture();
        fixture.Append(Batches.Plain(5), leaderEpoch: 1);
        fixture.Log.Dispose();
        // Simulate a truncation to offset 1 and a new append, of which only the epoch checkpoint reached the disk.
        fixture.Disk.SetContent(Path.Combine(LogFixture.Folder, LogFiles.LeaderEpochs), "0\n2\n0 0\n2 1\n"u8.ToArray());
        var log = fixture.Open(cleanShutdown: false);
        Assert.Equal(new EpochStart(1, 0), Assert.Single(log.LeaderEpochs.Starts));
        Assert.Equal(5, log.LogEndOffset);
        log.Close();
        Assert.Equal(new EpochStart(1, 0), Assert.Single(fixture.Open(cleanShutdown: true).LeaderEpochs.Starts));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void New_segments_survive_a_power_cut_once_they_are_flushed(int seed)
    {
        var fixture = new LogFixture(seed: seed);
        fixture.Disk.ForgetsNames = true;
        for (var cut = 0; cut < 10; cut++)
        {
            fixture.Log.Roll();
            fixture.Append(Batches.Plain());
            fixture.Log.Flush();
            var flushed = LogFixture.ReadAll(fixture.Log);
            Assert.Equal(flushed, LogFixture.ReadAll(fixture.CrashAndReopen()));
        }
    }

    [Fact]
    public void Recovery_discards_a_segment_with_a_lower_epoch_than_its_predecessor()
    {
        var fixture = new LogFixture(new LogSettings { SegmentBytes = 150 });
        fixture.Append(Batches.Plain(2), leaderEpoch: 2);
        var old = new LogFixture(fixture.Settings);
        old.Append(Batches.Plain(2), leaderEpoch: 1);
        old.Append(Batches.Plain(3), leaderEpoch: 1);
        Assert.Equal(2, old.Log.SegmentCount);
        fixture.Log.Dispose();
        var second = LogFiles.Path(LogFixture.Folder, 2, LogFiles.LogSuffix);
        fixture.Disk.SetContent(second, old.Disk.Content(second));
        var log = fixture.Open(cleanShutdown: false);
        Assert.Equal(2, log.LogEndOffset);
        Assert.Contains("earlier leader epoch", log.Recovery.CutReason, StringComparison.Ordinal);
        Assert.Equal(new EpochStart(2, 0), Assert.Single(log.LeaderEpochs.Starts));
    }

    [Fact]
    public void A_truncated_checkpoint_is_rejected()
    {
        var disk = new FaultyDisk();
        var path = Path.GetFullPath("/data/epochs");
        disk.CreateFolder(Path.GetDirectoryName(path)!);
        TextCheckpoint.Write(disk, path, ["3 0", "5 58"], sync: true);
        var whole = disk.ReadAll(path);
        Assert.Equal(
            ["3 0", "5 58"], TextCheckpoint.TryRead(disk, path, fields: 2)!.Select(fields => string.Join(' ', fields)));
        for (var length = 0; length < whole.Length; length++)
        {
            disk.Replace(path, whole[..length], sync: true);
            Assert.Null(TextCheckpoint.TryRead(disk, path, fields: 2));
        }
    }

    private sealed class Run
    {
        private readonly LogFixture _fixture;
        private readonly Random _random;
        private readonly List<byte[]> _model = [];

        // Batches removed by an unsynced truncation, which may reappear after a crash. See the Log class.
        private readonly HashSet<string> _truncatedBatches = [];
        private readonly Dictionary<long, int> _sequences = [];
        private readonly bool _syncsOften;
        private int _firstProducer;
        private long _checkpoint;
        private long _logStart;
        private int _epoch;

        public Run(int seed, bool syncsOften)
        {
            _syncsOften = syncsOften;
            _random = new Random(seed);
            var settings = new LogSettings
            {
                SegmentBytes = _random.Next(600, 3000),
                IndexIntervalBytes = _random.Next(0, 600),
                SegmentIndexBytes = _random.Next(100, 1000),
                Preallocate = _random.Next(3) == 0,
            };
            _fixture = new LogFixture(settings, seed);
            _fixture.Disk.OpenFiles = new OpenFiles(max: 1 + (seed % 4));
        }

        private Log Log => _fixture.Log;

        public void Execute()
        {
            for (var step = 0; step < Steps; step++)
            {
                Step();
                AssertEqualsModel();
            }
            Crash();
            AssertEqualsModel();
            Assert.Empty(_fixture.Failures);
        }

        private void Step()
        {
            switch (_random.Next(20))
            {
                case < 2 when _syncsOften:
                    AppendAndSyncRecords();
                    break;
                case < 11:
                    Append();
                    break;
                case 11:
                    Log.Roll();
                    break;
                case 12 or 13:
                    Flush();
                    break;
                case 14:
                    Truncate();
                    break;
                case 15:
                    AdvanceStart();
                    break;
                case 16:
                    _fixture.Reopen();
                    Assert.True(Log.Recovery.IsClean, Log.Recovery.ToString());
                    _checkpoint = Log.RecoveryPoint;
                    _truncatedBatches.Clear();
                    break;
                case 17:
                    _fixture.Time.AdvanceMs(60_001);
                    Log.DeleteFilesDue();
                    break;
                default:
                    Crash();
                    break;
            }
        }

        private void Append()
        {
            byte[] batch;
            if (_random.Next(3) == 0)
            {
                var producer = _firstProducer + _random.Next(Producers);
                var sequence = _sequences.GetValueOrDefault(producer);
                batch = Batches.Idempotent(producer, 0, sequence, records: 2);
                _sequences[producer] = sequence + 2;
            }
            else
            {
                batch = Batches.Plain(_random.Next(1, 5), _random.Next(100), codec: (CompressionCodec)_random.Next(5));
            }
            var result = _fixture.Append(batch, _epoch);
            Assert.True(result.Error == ErrorCode.None, result.Message);
            _model.Add(batch);
        }

        private void AppendAndSyncRecords()
        {
            for (var left = 3; left > 0; left--)
            {
                Append();
                Log.FlushRecords();
                _truncatedBatches.Clear();
            }
        }

        private void Flush()
        {
            Assert.Equal(Log.LogEndOffset, Log.Flush());
            _truncatedBatches.Clear();
            if (_random.Next(2) == 0)
            {
                _checkpoint = Log.RecoveryPoint;
            }
        }

        private void Truncate()
        {
            if (_model.Count == 0)
            {
                return;
            }

            var keep = _random.Next(_model.Count + 1);
            var offset = keep == _model.Count ? Log.LogEndOffset : ReadHeader(_model[keep]).BaseOffset;
            if (offset < _logStart)
            {
                return;
            }

            foreach (var batch in _model[keep..])
            {
                _truncatedBatches.Add(Convert.ToHexString(batch));
            }

            _model.RemoveRange(keep, _model.Count - keep);
            Assert.Equal(offset < Log.LogEndOffset, Log.TruncateTo(offset));
            Assert.Equal(offset, Log.LogEndOffset);
            _checkpoint = Math.Min(_checkpoint, offset);
            _epoch++;
            _sequences.Clear();
            RebuildProducerSequences();
        }

        private void RebuildProducerSequences()
        {
            for (var producer = _firstProducer; producer < _firstProducer + Producers; producer++)
            {
                var last = _model.Select(ReadHeader).LastOrDefault(header => header.ProducerId == producer);
                if (last.RecordCount > 0)
                {
                    _sequences[producer] = last.LastSequence + 1;
                }
            }
        }

        private void AdvanceStart()
        {
            var offset = _random.NextInt64(_logStart, Log.LogEndOffset + 1);
            Assert.Equal(ErrorCode.None, Log.AdvanceLogStartOffset(offset));
            _logStart = offset;
        }

        private void Crash()
        {
            var synced = Math.Min(Log.FlushedOffset, Log.LogEndOffset);
            Log.Dispose();
            _fixture.Disk.Crash(_random);
            var log = _fixture.Open(cleanShutdown: false, _checkpoint, _logStart);
            _fixture.Replace(log);
            Assert.True(log.LogEndOffset >= synced, $"Synced up to {synced}, but the log ends at {log.LogEndOffset}.");
            _logStart = log.LogStartOffset;
            AdoptRecoveredLog(log);
            // Below the log start, the model cannot tell reappeared batches from their replacements, so switch to
            // new producer IDs.
            if (_truncatedBatches.Count > 0)
            {
                _firstProducer += Producers;
            }

            RebuildProducerSequences();
        }

        // The recovered log must consist of batches that were appended, in order.
        private void AdoptRecoveredLog(Log log)
        {
            var survived = LogFixture.ReadAll(log, maxBytes: 1 << 20);
            var allowed = _model.Select(batch => Convert.ToHexString(batch)).Concat(_truncatedBatches).ToHashSet();
            var next = _model.FindIndex(batch => ReadHeader(batch).LastOffset >= log.LogStartOffset);
            var kept = next < 0 ? [.. _model] : _model[..next];
            var end = 0L;
            for (var at = 0; at < survived.Length;)
            {
                RecordBatchHeader.TryRead(survived.AsSpan(at), out var header);
                Assert.True(at == 0 || header.BaseOffset == end, $"A gap between {end} and {header.BaseOffset}.");
                end = header.NextOffset;
                var batch = survived.AsSpan(at, header.SizeInBytes).ToArray();
                Assert.Contains(Convert.ToHexString(batch), allowed);
                kept.Add(batch);
                at += batch.Length;
            }
            _model.Clear();
            _model.AddRange(kept);
            _sequences.Clear();
            // The next leader has an epoch of its own.
            _epoch++;
        }

        private void AssertEqualsModel()
        {
            var visible = _model.Where(batch => ReadHeader(batch).LastOffset >= _logStart)
                .SelectMany(batch => batch)
                .ToArray();
            Assert.Equal(
                Convert.ToHexString(visible),
                Convert.ToHexString(LogFixture.ReadAll(Log, maxBytes: _random.Next(4000))));
            Assert.Equal(_logStart, Log.LogStartOffset);
            Assert.True(Log.RecoveryPoint <= Log.LogEndOffset);
        }

        private static RecordBatchHeader ReadHeader(byte[] batch)
        {
            Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(batch, out var header));
            return header;
        }
    }
}
