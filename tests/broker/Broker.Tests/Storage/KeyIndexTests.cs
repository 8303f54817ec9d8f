using System.Text;
using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Model;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Compares reads by key with a full scan of the log.</summary>
public sealed class KeyIndexTests
{
    private static readonly LogSettings Indexed = new()
    {
        KeyIndex = true,
        DeleteRetentionMs = 0,
        FileDeleteDelayMs = 0,
    };

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 24, nightly: 600)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Reads_by_key_match_a_full_scan_after_random_operations_and_faults(int seed)
    {
        var log = new CompactedLog(Indexed, seed);
        var random = new Random(seed);
        var compacts = seed % 2 == 0;
        if (!compacts)
        {
            log.Fixture.Settings = Indexed;
            log.Log.UpdateSettings(Indexed);
        }

        var keyCount = seed % 3 == 0 ? 3 : 40;
        var keys = Enumerable.Range(0, keyCount).Select(key => key == 0 ? "" : $"key {key}").ToArray();
        var versions = keys.ToDictionary(key => key, _ => KeyVersion.None);
        List<long> endOffsets = [0];
        for (var step = 0; step < 300; step++)
        {
            switch (random.Next(20))
            {
                case < 7:
                    log.Put(
                    CreateRandomRecords(), random.Next(4) == 0 ? CompressionCodec.Lz4 : CompressionCodec.None); break;
                case < 10: log.Transact(producerId: step, commit: random.Next(2) == 0, CreateRandomRecords()); break;
                case 10: log.Log.Roll(); break;
                case 11 when compacts: log.Clean(); break;
                case 12 when random.Next(4) == 0:
                    log.Log.OnHighWatermark(log.Log.Flush());
                    log.Log.AdvanceLogStartOffset(endOffsets[random.Next(endOffsets.Count / 2)]);
                    break;
                case 13 when random.Next(3) == 0:
                    var truncationOffset = endOffsets[^random.Next(1, Math.Min(4, endOffsets.Count) + 1)];
                    if (truncationOffset >= Math.Max(log.Log.Compaction.CompactedOffset, log.Log.LogStartOffset))
                    {
                        TruncateLog(truncationOffset);
                    }

                    break;
                case 14 when random.Next(3) == 0:
                    var cleaned = log.Log.Compaction.StoredCleanedOffset;
                    var recoveryPoint = log.Log.RecoveryPoint;
                    var start = log.Log.LogStartOffset;
                    log.Log.Dispose();
                    log.Fixture.Disk.Crash(random);
                    log.Fixture.Replace(log.Fixture.Open(cleanShutdown: false, recoveryPoint, start, cleaned));
                    TruncateLog(endOffsets.Last(end => end <= log.Log.LogEndOffset));
                    break;
                case 15 when ListRunFiles(log) is [_, ..] files && random.Next(2) == 0:
                    FileDamage.Apply(log.Fixture.Disk, files[random.Next(files.Count)], random);
                    break;
                case 16 or 17: AdvanceKeyIndex(log.Log, flushEntries: random.Next(1, 100)); break;
                case 18: await CheckAsync(); break;
            }
            if (log.Log.LogEndOffset > endOffsets[^1])
            {
                endOffsets.Add(log.Log.LogEndOffset);
            }
        }
        await CheckAsync();
        Assert.Empty(log.Fixture.Failures);
        log.Log.Dispose();
        Assert.Equal(0, log.Fixture.Disk.Handles);

        (string, string?)[] CreateRandomRecords()
        {
            var count = random.Next(10) == 0 ? 200 : random.Next(1, 5);
            var records = new (string, string?)[count];
            for (var i = 0; i < count; i++)
            {
                var key = keys[random.Next(keys.Length)];
                var value = random.Next(6) == 0 ? null : log.NextValue();
                records[i] = (key, value);
            }

            return records;
        }

        // Later appends reuse the truncated offsets in the same epoch, before the key index sees the truncation.
        void TruncateLog(long offset)
        {
            log.Log.TruncateTo(offset);
            log.Log.Flush();
            endOffsets.RemoveAll(end => end > offset);
            foreach (var key in keys)
            {
                versions[key] = KeyVersion.None;
            }
        }

        async Task CheckAsync()
        {
            var recordsByKey = log.Read(committedOnly: true)
                .Where(record => record.Offset >= log.Log.LogStartOffset)
                .ToLookup(record => record.Key);
            foreach (var key in keys)
            {
                var from = random.Next(2) * random.NextInt64(log.Log.LogEndOffset + 1);
                var expected = recordsByKey[key].ToList();
                var (version, found) = await ReadAsync(log.Log, key, from, pageRecords: random.Next(1, 300));
                Assert.Equal(expected.Where(record => record.Offset >= from), found);
                Assert.Equal(expected.LastOrDefault()?.Offset ?? log.Log.LogStartOffset - 1, version);
                Assert.Equal(expected.TakeLast(1), (await ReadAsync(log.Log, key, KeyRequests.Latest)).Records);
                Assert.True(
                    version >= versions[key], $"The version of '{key}' went back from {versions[key]} to {version}.");
                versions[key] = version;
            }
        }
    }

    [Fact]
    public async Task A_lookup_among_many_keys_reads_a_few_pages()
    {
        // Enough keys that a run (an index file) has more pages than fence pointers. The key "hot" fills many pages.
        const int Keys = 600_000;
        var log = new CompactedLog(Indexed);
        for (var first = 0; first < Keys; first += 1000)
        {
            log.Put([.. Enumerable.Range(first, 1000).Select(key => (key % 50 == 0 ? "hot" : $"{key}", (string?)"v"))]);
            log.History.Clear();
        }
        AdvanceKeyIndex(log.Log, flushEntries: 180_000);
        Assert.Single(ListRunFiles(log));

        var reads = 0;
        log.Fixture.Disk.Fault = (operation, path) => reads += operation == DiskOperation.Read && IsRun(path) ? 1 : 0;
        for (var key = 1; key < Keys; key += 350)
        {
            Assert.True(log.Log.Keys.TryFindLast(HashOf($"{key}"), 0, Keys, out var found));
            Assert.Equal(key, found?.Offset);
            Assert.True(log.Log.Keys.TryFindLast(HashOf($"missing {key}"), 0, Keys, out found));
            Assert.Null(found);
        }

        // Each iteration makes two lookups, and a lookup may take two reads on average.
        Assert.InRange(reads, 1, 2 * 2 * Keys / 350);
        Assert.Equal(
            Enumerable.Range(2001, (Keys / 50) - 2001).Select(index => index * 50L),
            (await ReadAsync(log.Log, "hot", 100_001)).Records.Select(record => record.Offset));
    }

    [Fact]
    public async Task Compaction_keeps_the_last_tombstone_and_shrinks_the_index()
    {
        var log = new CompactedLog(Indexed);
        log.Put("gone", "1");
        log.Put("gone", null);
        for (var round = 0; round < 60; round++)
        {
            log.Put([.. Enumerable.Range(0, 500).Select(key => ($"{key % 10}", (string?)log.NextValue()))]);
            log.Log.Roll();
            log.Fixture.Time.Advance(TimeSpan.FromDays(1));
            AdvanceKeyIndex(log.Log, flushEntries: 100);
            log.Clean();
        }

        var (version, records) = await ReadAsync(log.Log, "gone", 0);
        Assert.Equal((1, null), (version, Assert.Single(records).Value));
        Assert.InRange(ListRunFiles(log).Sum(log.Fixture.Disk.FileLength), 1, 3000 * KeyEntry.Size);
    }

    [Fact]
    public async Task Retired_keys_leave_the_log_and_the_index()
    {
        var log = new CompactedLog(Indexed);
        log.Put("kept", null);
        for (var round = 0; round < 40; round++)
        {
            var keys = Enumerable.Range(0, 50).Select(number => $"{round}/{number}").ToList();
            log.Put([.. keys.Select(key => (key, (string?)"1"))]);
            AdvanceKeyIndex(log.Log, flushEntries: 1);
            using var batch = new RecordBatchBuilder();
            foreach (var key in keys.Select(key => Encoding.UTF8.GetBytes(key)))
            {
                batch.Add(log.Fixture.Environment.NowMs, key, null, [new("milena.key.retired", [])]);
            }

            log.Fixture.Append(batch.Build());
            log.Log.Roll();
            log.Fixture.Time.Advance(TimeSpan.FromDays(1));
            AdvanceKeyIndex(log.Log, flushEntries: 1);
            log.Clean();
            Assert.All((await ReadAsync(log.Log, $"{round / 2}/0", 0)).Records, record => Assert.Null(record.Value));
        }

        Assert.InRange(ListRunFiles(log).Sum(log.Fixture.Disk.FileLength), 1, 1000 * KeyEntry.Size);
        Assert.InRange(log.Log.Compaction.PurgedOffset, log.Log.LogEndOffset - 200, log.Log.LogEndOffset);
        Assert.Empty((await ReadAsync(log.Log, "0/0", 0)).Records);
        Assert.Single((await ReadAsync(log.Log, "kept", 0)).Records);
    }

    [Fact]
    public async Task An_append_id_is_found_as_long_as_compaction_keeps_its_record()
    {
        var log = new CompactedLog(Indexed);
        using var batch = new RecordBatchBuilder();
        log.Fixture.Append(
            batch.Add(log.Fixture.Environment.NowMs, [.. "a"u8], [1], [new(KeyIndexes.AppendIdHeader, [7])]).Build());
        for (var round = 0; round < 10; round++)
        {
            log.Put([($"b {round}", "1"), ($"c {round}", "2")]);
            log.Log.Roll();
            log.Clean();
            AdvanceKeyIndex(log.Log, flushEntries: 1);
        }
        var replica = new Replica(default, log.Log.TopicPartition, log.Log, ActorRefs.Nobody);
        using var view = new KeyView(replica, log.Log, HashOf("a"), start: 0, TimeProvider.System);

        Assert.Null(view.FindLast(HashOf("a").WithAppendId([7]), log.Log.LogEndOffset));
        Assert.Equal(0, (await view.FindAppendAsync(HashOf("a").WithAppendId([7]), log.Log.LogEndOffset))?.Offset);
        Assert.Null(await view.FindAppendAsync(HashOf("a").WithAppendId([8]), log.Log.LogEndOffset));
    }

    [Fact]
    public async Task A_full_disk_fails_neither_the_log_nor_lookups()
    {
        var log = new CompactedLog(Indexed);
        log.Put("a", "1");
        log.Fixture.Disk.CapacityBytes = log.Fixture.Disk.UsedBytes;

        Assert.ThrowsAny<IOException>(() => AdvanceKeyIndex(log.Log, flushEntries: 1));

        Assert.Equal(0, (await ReadAsync(log.Log, "a", 0)).Version);
        Assert.Empty(log.Fixture.Failures);
        Assert.DoesNotContain(
            log.Fixture.Disk.AllFiles, path => path.Contains(KeyRun.Suffix, StringComparison.Ordinal));
        log.Fixture.Disk.CapacityBytes = long.MaxValue;
        AdvanceKeyIndex(log.Log, flushEntries: 1);
        Assert.Single(ListRunFiles(log));
    }

    [Fact]
    public void A_reopened_index_continues_from_its_files()
    {
        var log = new CompactedLog(Indexed);
        log.Put("a", "1");
        AdvanceKeyIndex(log.Log, flushEntries: 1);
        log.Put("b", "2");
        var files = ListRunFiles(log);
        log.Fixture.Reopen();

        AdvanceKeyIndex(log.Log, flushEntries: 100);

        Assert.Equal(files, ListRunFiles(log));
        Assert.Equal(2, log.Log.Keys.EndOffset);
        log.Log.Keys.Delete();
        Assert.Empty(ListRunFiles(log));
    }

    private static KeyHash HashOf(string key) => KeyHash.Of(Encoding.UTF8.GetBytes(key));

    private static bool IsRun(string path) => path.EndsWith(KeyRun.Suffix, StringComparison.Ordinal);

    private static List<string> ListRunFiles(CompactedLog log) =>
        [.. log.Fixture.Disk.Files(LogFixture.Folder).Where(IsRun).Order(StringComparer.Ordinal)];

    private static void AdvanceKeyIndex(Log log, int flushEntries)
    {
        log.OnHighWatermark(log.LogEndOffset);
        while (log.Keys.Advance(log.LogStartOffset, log.LogStartOffset, flushEntries, CancellationToken.None))
        {
            log.Keys.Merge(log.LogStartOffset, CancellationToken.None);
        }
    }

    private static async Task<(long Version, List<CompactedLog.Written> Records)> ReadAsync(
        Log log, string key, long from, int pageRecords = 1000)
    {
        log.OnHighWatermark(log.LogEndOffset);
        var replica = new Replica(default, log.TopicPartition, log, ActorRefs.Nobody)
        {
            Leadership = new Leadership(1, 0, IsLeader: true, false),
        };
        using var maintenance =
            new KeyIndexMaintenance(SystemThreads.Instance, TimeProvider.System, NullLogger.Instance);
        var requests = new KeyRequests(maintenance, new LoneLeader(), TimeProvider.System);
        List<CompactedLog.Written> records = [], page = [];
        for (var rebuilds = 0; ; page.Clear())
        {
            var result = await requests.ReadAsync(replica, HashOf(key), from, (in header, in record) =>
            {
                var value = record.HasValue ? Encoding.UTF8.GetString(record.Value) : null;
                page.Add(
                    new(header.BaseOffset + record.OffsetDelta, Encoding.UTF8.GetString(
                        record.Key), value, IsAborted: false));
                return page.Count < pageRecords;
            });
            if (result.Error == ErrorCode.OffsetNotAvailable && rebuilds < 20)
            {
                rebuilds++;
                AdvanceKeyIndex(log, flushEntries: 50);
                continue;
            }
            Assert.Equal(ErrorCode.None, result.Error);
            records.AddRange(page);
            if (result.NextVersion < 0)
            {
                return (result.Version, records);
            }

            from = result.NextVersion;
        }
    }

    private sealed class LoneLeader : ILeaderLease
    {
        public bool MayRespond(Replica replica, int epoch) => true;

        public bool IsDeletedEverywhere(Replica replica, long offset) => true;
    }
}
