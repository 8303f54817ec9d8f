using System.Text;
using Milena.Streams.Disk;

namespace Milena.Streams.Tests;

/// <summary>Many stores with one memory budget and one disk, as the queries of a SQL node have.</summary>
[Trait("Set", "Full")]
public sealed class SharedStateTests : IDisposable
{
    private const int MaxBytes = 400_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-shared-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_store_that_has_become_idle_leaves_the_memory_to_a_busy_one()
    {
        var memory = new StateMemory(new RocksDisk(_folder), MaxBytes);
        var idle = memory.CreateMap("idle");
        var busy = memory.Share(reserve: null).CreateMap("busy");

        Fill(idle, entries: 350);
        Fill(busy, entries: 300);

        var spilled = Assert.Single(Directory.GetDirectories(_folder));
        Assert.StartsWith("idle", Path.GetFileName(spilled), StringComparison.Ordinal);
        Assert.Equal(350, idle.Scan().Count());
        idle.Close();
        busy.Close();
        Assert.Equal(0, memory.Budget.Bytes);
    }

    [Fact]
    public void Many_small_stores_stay_near_the_budget()
    {
        var memory = new StateMemory(new RocksDisk(_folder), MaxBytes);
        var maps = Enumerable.Range(0, 64).Select(number => memory.CreateMap($"map{number}")).ToList();
        var peakBytes = 0L;

        for (var entry = 0; entry < 40; entry++)
        {
            maps.ForEach(map => map.Put(CreateKey(entry), new byte[900]));
            peakBytes = Math.Max(peakBytes, memory.Budget.Bytes);
        }

        Assert.InRange(peakBytes, MaxBytes, 3 * MaxBytes / 2);
        maps.ForEach(map => map.Close());
    }

    [Fact]
    public void Removed_entries_take_no_memory_while_nothing_has_spilled()
    {
        var memory = new StateMemory(new RocksDisk(_folder), MaxBytes);
        var map = memory.CreateMap("windows");

        map.Put(CreateKey(1), [1]);
        map.Remove(CreateKey(1));

        Assert.Equal(0, memory.Budget.Bytes);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Stores_of_each_kind_keep_their_entries_while_other_threads_spill_them(int seed)
    {
        var memory = new StateMemory(new RocksDisk(_folder), maxBytes: 100_000);
        Action[] writers =
        [
            () => CompareWithModel(memory.CreateMap("map"), seed),
            () => CompareWithModel(memory.CreateSortedMap("sorted"), seed + 10),
            () => CompareWindowsWithModel(memory, seed, isJoin: false),
            () => CompareWindowsWithModel(memory, seed, isJoin: true),
        ];

        await Task.WhenAll(writers.Select(Task.Run));

        Assert.Equal(0, memory.Budget.Bytes);
        Assert.Empty(Directory.GetDirectories(_folder));
    }

    [Fact]
    public void A_sorted_map_that_has_spilled_is_saved_and_loaded()
    {
        var memory = new StateMemory(new RocksDisk(_folder), maxBytes: 20_000);
        var saved = memory.CreateSortedMap("subscriptions");
        Fill(saved, entries: 50);
        using var file = new MemoryStream();
        using (var writer = new StateWriter(file, _folder))
        {
            saved.Save(writer);
        }

        saved.Close();
        file.Position = 0;
        var loaded = memory.CreateSortedMap("subscriptions");
        using var reader = new StateReader(file, _folder);
        loaded.Load(reader);

        Assert.Equal(Enumerable.Range(0, 50).Select(CreateKey), loaded.Scan().Select(entry => entry.Key));
        loaded.Close();
    }

    [Fact]
    public void State_leaves_the_rest_of_a_nearly_full_disk_to_others()
    {
        var freeSpace = new FreeSpaceCheck(_folder, TimeProvider.System) { MeasureDisk = _ => (40 << 20, 1000 << 20) };
        var map = new StateMemory(new RocksDisk(_folder), maxBytes: 20_000) { FreeSpace = freeSpace }.CreateMap("sums");

        var error = Assert.Throws<StreamsException>(() => Fill(map, entries: 100));

        Assert.Contains("has 40 MiB free, and state leaves the last 100 MiB", error.Message, StringComparison.Ordinal);
        map.Close();
    }

    [Fact]
    public void A_spill_that_fails_half_way_fails_the_spilled_store_and_not_the_one_that_needs_memory()
    {
        var disk = new WatchedDisk(new RocksDisk(_folder), watchedName: "join") { MaxWrites = 1 };
        var memory = new StateMemory(disk, MaxBytes);
        var join = memory.CreateWindows("join", retentionMs: 60_000);
        var busy = memory.CreateMap("busy");
        for (var number = 0; number < 350; number++)
        {
            join.Add(CreateKey(number), startMs: 1000, new byte[900]);
        }

        Fill(busy, entries: 300);

        // The first records are now both on the disk and in memory, so the join would find them twice.
        var error = Assert.Throws<StreamsException>(() => join.Fetch(CreateKey(0), 0, 2000));
        Assert.Contains("state store join", error.Message, StringComparison.Ordinal);
        Assert.Equal(300, busy.Scan().Count());
        join.Close();
        busy.Close();
        Assert.Equal(0, memory.Budget.Bytes);
    }

    [Fact]
    public void Many_restores_at_once_stay_near_the_budget()
    {
        var memory = new StateMemory(new RocksDisk(_folder), MaxBytes);
        var maps = Enumerable.Range(0, 64).Select(number => memory.CreateMap($"map{number}")).ToList();
        maps.ForEach(map => map.BeginRestore());
        var peakBytes = 0L;

        for (var entry = 0; entry < 12; entry++)
        {
            maps.ForEach(map => map.Put(CreateKey(entry), new byte[900]));
            peakBytes = Math.Max(peakBytes, memory.Budget.Bytes);
        }

        Assert.InRange(peakBytes, MaxBytes / 2, 3 * MaxBytes / 2);
        maps.ForEach(map => map.Close());
        Assert.Equal(0, memory.Budget.Bytes);
    }

    [Fact]
    public void The_records_of_one_join_key_reserve_memory_because_they_cannot_spill_in_parts()
    {
        var reservedBytes = 0L;
        var memory = new StateMemory(new RocksDisk(_folder), MaxBytes, bytes => reservedBytes += bytes);
        var join = memory.CreateWindows("join", retentionMs: 60_000);

        for (var record = 0; record < 2000; record++)
        {
            join.Add(CreateKey(1), startMs: record, new byte[1000]);
        }

        Assert.InRange(reservedBytes, 2_000_000, 10_000_000);
        join.Close();
        Assert.Equal(0, reservedBytes);
    }

    [Fact]
    public void A_sorted_map_leaves_the_disk_alone_once_its_spilled_entries_are_removed()
    {
        var disk = new WatchedDisk(new RocksDisk(_folder), watchedName: "unmatched");
        var map = new StateMemory(disk, maxBytes: 20_000).CreateSortedMap("unmatched");
        Fill(map, entries: 50);
        map.Scan().ToList().ForEach(entry => map.Remove(entry.Key));
        Assert.Empty(map.Scan(from: null, CreateKey(1)));
        var usesBefore = disk.Writes + disk.Scans;

        map.Put(CreateKey(60), [1]);
        Assert.Single(map.Scan());
        map.Remove(CreateKey(60));

        Assert.Equal(usesBefore, disk.Writes + disk.Scans);
        map.Close();
    }

    [Fact]
    public void A_new_disk_deletes_a_database_whose_deletion_was_interrupted_but_not_one_that_is_being_created()
    {
        var halfDeleted = Directory.CreateDirectory(Path.Combine(_folder, $"sums-1-{Guid.NewGuid():N}")).FullName;
        File.WriteAllBytes(Path.Combine(halfDeleted, "000009.sst"), [1]);
        var beingCreated = Directory.CreateDirectory(Path.Combine(_folder, $"sums-2-{Guid.NewGuid():N}")).FullName;

        _ = new RocksDisk(_folder);

        Assert.Equal([beingCreated], Directory.GetDirectories(_folder));
    }

    [Fact]
    public void The_test_of_a_state_directory_creates_nothing_and_notices_a_path_that_cannot_be_created()
    {
        Assert.True(StateFolder.IsWritable(Path.Combine(_folder, "state", "spilled")));
        Assert.Empty(Directory.GetFileSystemEntries(_folder));

        File.WriteAllBytes(Path.Combine(_folder, "state"), []);

        Assert.False(StateFolder.IsWritable(Path.Combine(_folder, "state", "spilled")));
    }

    private static byte[] CreateKey(int number) => Encoding.UTF8.GetBytes($"key-{number:00000}");

    private static void Fill(ByteMap map, int entries)
    {
        for (var number = 0; number < entries; number++)
        {
            map.Put(CreateKey(number), new byte[900]);
        }
    }

    /// <summary>The keys drift upwards and the lowest are removed, as in a store that is sorted by time.</summary>
    private static void CompareWithModel(ByteMap actual, int seed)
    {
        var expected = new OrderedMap();
        var random = new Random(seed);
        for (var step = 0; step < 6000; step++)
        {
            var key = CreateKey((step / 10) + random.Next(500));
            var value = Encoding.UTF8.GetBytes($"{step}".PadRight(random.Next(300)));
            var first = random.Next(2) == 0 ? null : CreateKey(random.Next(1000));
            switch (random.Next(100))
            {
                case < 60:
                    expected.Put(key, value);
                    actual.Put(key, value);
                    break;
                case < 75:
                    key = expected.EnumerateUnlocked().FirstOrDefault().Key ?? key;
                    expected.Remove(key);
                    actual.Remove(key);
                    break;
                case < 98:
                    Assert.Equal(expected.Get(key), actual.Get(key));
                    break;
                case 98 when actual is SortedMap sorted:
                    Assert.Equal(Format(expected.Scan()), Format(sorted.EnumerateUnlocked()));
                    break;
                default:
                    Assert.Equal(Format(expected.Scan(first, key)), Format(actual.Scan(first, key)));
                    break;
            }
        }

        actual.Close();
    }

    private static List<string> Format(IEnumerable<KeyValuePair<byte[], byte[]>> entries) =>
        [.. entries.Select(entry => Encoding.UTF8.GetString([.. entry.Key, .. entry.Value]))];

    private static void CompareWindowsWithModel(StateMemory memory, int seed, bool isJoin)
    {
        const long RetentionMs = 200_000;
        var expected = new MemoryWindows(RetentionMs, isOrderedByTime: !isJoin);
        var actual = memory.CreateWindows($"windows-{isJoin}", RetentionMs, isOrderedByTime: !isJoin);
        var random = new Random(seed);
        for (var step = 0; step < 4000; step++)
        {
            var key = CreateKey(random.Next(200));
            var startMs = RetentionMs + (step * 100) - random.Next(50_000);
            var value = Encoding.UTF8.GetBytes($"{step}".PadRight(random.Next(200)));
            foreach (var windows in new[] { expected, actual })
            {
                if (isJoin)
                {
                    windows.Add(key, startMs, value);
                }
                else
                {
                    windows.Put(key, startMs, value);
                }
            }

            Assert.Equal(
                expected.Fetch(key, 0, startMs).Select(window => Convert.ToHexString(window.Value)),
                actual.Fetch(key, 0, startMs).Select(window => Convert.ToHexString(window.Value)));
        }

        Assert.Equal(expected.FetchAll(0, long.MaxValue).Count(), actual.FetchAll(0, long.MaxValue).Count());
        actual.Close();
    }
}
