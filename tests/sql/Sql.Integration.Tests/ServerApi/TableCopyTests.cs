using System.Buffers.Binary;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Running;
using Milena.Streams;
using Milena.Streams.Disk;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Compares the copy of a table with the rule, applied to the whole log.</summary>
public sealed class TableCopyTests : IDisposable
{
    private const int Partitions = 4;

    /// <summary>Some are prefixes of others, and some have the bytes that keys on disk escape.</summary>
    private static readonly byte[][] Keys =
        [[], [0], [0, 0], [0, 1], [0, 0xff], [1], [1, 0], [1, 1], [0xff], [0xff, 0], [0xff, 0xff], [7, 7, 7]];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("table-copy");
    private readonly ServiceMemory _memory = new(64 << 20);

    public static TheoryData<int, bool, int> Cases
    {
        get
        {
            var cases = new TheoryData<int, bool, int>();
            foreach (var seed in TestProfile.Seeds(usual: 3, nightly: 100))
            {
                foreach (var windowLength in new[] { 0, sizeof(long) })
                {
                    cases.Add(seed, false, windowLength);
                    cases.Add(seed, true, windowLength);
                }
            }

            return cases;
        }
    }

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [MemberData(nameof(Cases))]
    public void The_rows_follow_the_rule_in_any_order_of_reading(int seed, bool hasDisk, int windowLength)
    {
        var random = new Random(seed);
        var state = hasDisk ? CreateState(maxBytes: 4000) : null;
        using var copy = new TableCopy("t", windowLength, _memory, state);
        var log = new List<StoredRecord>();
        var ends = new long[Partitions];
        for (var step = 0; step < 300; step++)
        {
            var partition = random.Next(Partitions);
            if (random.Next(25) == 0)
            {
                var start = ends[partition] - random.Next(10);
                log.RemoveAll(record => record.Partition == partition && record.Offset < start);
                copy.DropBelow([new(new TopicPartition("t", partition), start)]);
            }

            var next = CreateRecord(random, windowLength) with { Partition = partition, Offset = ends[partition]++ };
            log.Add(next);
            copy.Apply(next);

            var expected = ApplyRule(log);
            Assert.Equal(expected.Select(Format).Order(), ReadRows(copy, key: null).Order());
            var key = random.GetItems(Keys, 1)[0];
            var ofKey = expected.Where(row => row.Key.AsSpan(..^windowLength).SequenceEqual(key));
            Assert.Equal(ofKey.Select(Format), ReadRows(copy, key));
            if (windowLength == 0)
            {
                Assert.Equal(expected.Select(Format), ReadRows(copy, key: null));
                Assert.Equal(
                    FindLatest(log).Where(record => record.Key.SequenceEqual(key)).Select(Format).Order(),
                    (copy.FindLatest(key)?.All ?? []).Select(Format).Order());
            }
        }

        Assert.Equal(hasDisk, _folder.GetDirectories().Length == 1);
        copy.Dispose();
        Assert.Equal((0, 0L), (_folder.GetDirectories().Length, _memory.ReservedBytes));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_new_row_wins_over_its_tombstones_and_nothing_returns_after_compaction(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 500; round++)
        {
            var home = random.Next(Partitions);
            var log = Enumerable.Range(0, Partitions)
                .Where(partition => partition != home && random.Next(2) == 0)
                .Select(partition => CreateRecord(random, windowLength: 0) with { Key = [1], Partition = partition })
                .ToList();
            var inserted = new InsertedRecord("t", [1], [42], random.Next(2) == 0 ? null : random.Next(6));
            var planned = RowWithTombstones.Of(inserted, home, nowMs: 3, log);
            var row = new StoredRecord([1], [42], planned.TimestampMs) { Partition = home };
            log.Add(row);
            log.AddRange(planned.Tombstones.Select(target =>
                new StoredRecord([1], null, target.TimestampMs) { Partition = target.Partition }));

            Assert.Equal([row], ApplyRule(log));
            Assert.Equal([row], FindLatest(log).Where(record => record.Value is not null));
        }
    }

    [Theory]
    [InlineData(1 << 20)]
    [InlineData(1)]
    public void A_snapshot_ignores_later_records_and_outlives_the_copy(int maxBytes)
    {
        var state = CreateState(maxBytes);
        using var copy = new TableCopy("t", windowLength: 0, _memory, state) { KeepsTombstones = false };
        copy.Apply([.. Keys.Select(key => new StoredRecord(key, [1], 0))]);
        using (var snapshot = copy.OpenSnapshot(key: null))
        {
            copy.Apply([.. Keys.Select(key => new StoredRecord(key, null, 0) { Offset = 1 })]);
            Assert.Empty(ReadRows(copy, key: null));
            Assert.Null(copy.FindLatest(Keys[0]));
            copy.Dispose();
            Assert.Equal(Keys.Length, snapshot.Rows.Count());
        }

        Assert.Empty(_folder.GetDirectories());
    }

    [Fact]
    public void A_copy_without_new_records_gives_up_its_memory_when_other_state_needs_it()
    {
        const int MaxBytes = 10_000;
        var state = CreateState(MaxBytes);
        using var copy = new TableCopy("t", windowLength: 0, _memory, state);
        copy.Apply([.. Keys.Select(key => new StoredRecord(key, [1], 0))]);
        state.Add(MaxBytes);
        Assert.True(state.IsFull);
        state.Budget.SpillLargerHolder(ownBytes: 0);
        Assert.False(state.IsFull);
        Assert.Equal(Keys.Length, ReadRows(copy, key: null).Count);
    }

    [Fact]
    public void A_disk_that_fails_fails_the_queries()
    {
        var file = Path.Combine(_folder.FullName, "file");
        File.WriteAllText(file, "");
        var state = new StateMemory(new RocksDisk(file), maxBytes: 1);
        using var copy = new TableCopy("t", windowLength: 0, _memory, state);
        Assert.Throws<SqlException>(() => copy.Apply(new StoredRecord([1], [1], 0)));
        Assert.Equal("58030", Assert.Throws<SqlException>(() => copy.OpenSnapshot(key: null)).State);
    }

    private static StoredRecord CreateRecord(Random random, int windowLength)
    {
        var window = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(window, random.Next(3) * 255);
        byte[] key = [.. random.GetItems(Keys, 1)[0], .. window.AsSpan(0, windowLength)];
        if (random.Next(4) == 0)
        {
            return new StoredRecord(key, null, random.Next(6));
        }

        return new StoredRecord(key, new byte[random.Next(3)], random.Next(6), [new("é", null), new("", [1])]);
    }

    private static IEnumerable<StoredRecord> FindLatest(List<StoredRecord> log) =>
        log.GroupBy(record => (Convert.ToHexString(record.Key!), record.Partition)).Select(records => records.Last());

    private static List<StoredRecord> ApplyRule(List<StoredRecord> log) =>
    [
        .. FindLatest(log).GroupBy(record => Convert.ToHexString(record.Key!))
            .OrderBy(records => records.Key, StringComparer.Ordinal)
            .Select(records => records.MaxBy(record => (record.TimestampMs, record.Partition)))
            .Where(record => record.Value is not null),
    ];

    private static string Format(StoredRecord record) =>
        $"{Convert.ToHexString(record.Key!)}={record.Value?.Length} at {record.TimestampMs} in {record.Partition}:"
        + $"{record.Offset} {string.Join(' ', record.Headers ?? [])}";

    private static List<string> ReadRows(TableCopy copy, byte[]? key)
    {
        using var snapshot = copy.OpenSnapshot(key);
        return [.. snapshot.Rows.Select(Format)];
    }

    private StateMemory CreateState(int maxBytes) => new(new RocksDisk(_folder.FullName), maxBytes);
}
