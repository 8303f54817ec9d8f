using Milena.Streams.Disk;

namespace Milena.Streams.Tests;

/// <summary>Tests maps that spill to disk, using a dictionary as the reference.</summary>
[Trait("Set", "Full")]
public sealed class DiskStateTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_map_that_outgrows_the_memory_holds_what_was_put_into_it(int seed)
    {
        var folder = Directory.CreateTempSubdirectory("milena-disk-").FullName;
        var memory = new StateMemory(new RocksDisk(folder), maxBytes: 40_000);
        var map = memory.CreateMap("counts");
        var expected = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var random = new Random(seed);
        for (var i = 0; i < 20_000; i++)
        {
            var key = $"key-{random.Next(2000):0000}";
            var bytes = System.Text.Encoding.UTF8.GetBytes(key);
            switch (random.Next(10))
            {
                case < 5:
                    // A key's value is packed at some times, and too large for that at others.
                    expected[key] = $"{i}".PadRight(random.Next(PackedEntries.SmallValueBytes + 40));
                    map.Put(bytes, System.Text.Encoding.UTF8.GetBytes(expected[key]));
                    break;
                case 5:
                    map.Remove(bytes);
                    expected.Remove(key);
                    break;
                default:
                    Assert.Equal(
                        expected.GetValueOrDefault(key),
                        map.Get(bytes) is { } found ? System.Text.Encoding.UTF8.GetString(found) : null);
                    break;
            }

            if (i % 2000 == 0)
            {
                AssertSame(expected, map.Scan());
                AssertSame(
                    expected.Where(
                        pair => string.CompareOrdinal(pair.Key, "key-0500") >= 0
                            && string.CompareOrdinal(pair.Key, "key-0700") <= 0),
                    map.Scan("key-0500"u8.ToArray(), "key-0700"u8.ToArray()));
                AssertSame(expected.Reverse(), map.ScanBack());
                AssertSame(
                    expected.Where(
                        pair => string.CompareOrdinal(pair.Key, "key-0500") >= 0
                            && string.CompareOrdinal(pair.Key, "key-0700") <= 0)
                        .Reverse(),
                    map.ScanBack("key-0500"u8.ToArray(), "key-0700"u8.ToArray()));
                AssertSame(
                    expected.Where(pair => pair.Key.StartsWith("key-12", StringComparison.Ordinal)),
                    map.ScanPrefix("key-12"u8.ToArray()));
            }
        }

        Assert.NotEmpty(Directory.GetDirectories(folder));
        map.Close();
        Assert.Empty(Directory.GetDirectories(folder));
        Directory.Delete(folder);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_map_that_uses_the_disk_saves_all_its_entries_there(bool hasEntries)
    {
        var folder = Directory.CreateTempSubdirectory("milena-disk-").FullName;
        var memory = new StateMemory(new RocksDisk(folder), maxBytes: 40_000);
        var map = memory.CreateMap("counts");
        var expected = new SortedDictionary<string, string>(StringComparer.Ordinal);
        for (var i = 0; i < 3000; i++)
        {
            var key = $"key-{i % 2000:0000}";
            expected[key] = $"{i}";
            map.Put(System.Text.Encoding.UTF8.GetBytes(key), System.Text.Encoding.UTF8.GetBytes(expected[key]));
        }

        map.Remove("key-1500"u8);
        expected.Remove("key-1500");
        using var file = new MemoryStream();
        using (var writer = new StateWriter(file, folder))
        {
            map.Save(writer);
            map.Close();
            Assert.InRange(file.Length, 1, 20);
            if (hasEntries)
            {
                // Simulate earlier releases, which saved the in-memory entries after the name of the disk files.
                file.Position--;
                Array.ForEach(
                    ["key-0001"u8.ToArray(), "new"u8.ToArray(), "key-0002"u8.ToArray(), null, null], writer.WriteBytes);
                expected["key-0001"] = "new";
                expected.Remove("key-0002");
            }
        }

        file.Position = 0;
        using var reader = new StateReader(file, folder);
        map.Load(reader);
        AssertSame(expected, map.Scan());
        map.Close();
        Directory.Delete(folder);
    }

    [Theory]
    [InlineData(40_000, 3000, "", true)]
    [InlineData(1_500_000, 40_000, "", true)]
    [InlineData(1_500_000, 40_000, "key-", true, 1)]
    [InlineData(400_000, 500, "", false)]
    public void A_restored_map_holds_the_last_change_of_each_key(
        int maxBytes, int keys, string prefix, bool usesDisk, int waitingRestores = 0)
    {
        var folder = Directory.CreateTempSubdirectory("milena-disk-").FullName;
        var memory = new StateMemory(new RocksDisk(folder), maxBytes);
        var map = memory.CreateMap("counts");
        var expected = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var random = new Random(1);
        // Keys that begin with others, differ only in zero bytes at their end, or share more bytes than one pass of the
        // sort compares.
        string KeyOf(int key) =>
            prefix
            + (key < 20 ? new string('\0', key) : $"{new string('k', key % 17)}{key / 3}{new string('\0', key % 3)}");
        for (var i = 0; i < 100_000; i++)
        {
            if (i == 2000)
            {
                // The earlier changes are those that a standby copy or local state has.
                map.BeginRestore();
            }

            var key = KeyOf(random.Next(keys));
            if (random.Next(6) == 0)
            {
                map.Remove(System.Text.Encoding.UTF8.GetBytes(key));
                expected.Remove(key);
            }
            else if (random.Next(20) == 0)
            {
                expected[key] = $"{i}".PadRight(PackedEntries.SmallValueBytes + 1);
                map.Put(System.Text.Encoding.UTF8.GetBytes(key), System.Text.Encoding.UTF8.GetBytes(expected[key]));
            }
            else
            {
                var value = $"{i}"[random.Next(2)..];
                expected[key] = value;
                map.PutSmall(System.Text.Encoding.UTF8.GetBytes(key), System.Text.Encoding.UTF8.GetBytes(value));
            }
        }

        map.PutSmall(System.Text.Encoding.UTF8.GetBytes(KeyOf(1)), "last"u8);
        expected[KeyOf(1)] = "last";
        memory.AddWaitingRestores(waitingRestores);
        map.EndRestore();
        Assert.Equal(usesDisk, Directory.GetDirectories(folder).Length > 0);
        Assert.Empty(Directory.GetFiles(folder, "sorted-*", SearchOption.AllDirectories));
        AssertSame(expected, map.Scan());
        Assert.InRange(map.Count, 1, 100_000);
        using var file = new MemoryStream();
        using var writer = new StateWriter(file, folder);
        map.Save(writer);
        map.Close();
        file.Position = 0;
        using var reader = new StateReader(file, folder);
        map.Load(reader);
        Assert.All(Enumerable.Range(0, keys).Select(KeyOf), key => Assert.Equal(
            expected.GetValueOrDefault(key),
            map.Get(System.Text.Encoding.UTF8.GetBytes(key)) is { } found
                ? System.Text.Encoding.UTF8.GetString(found)
                : null));
        map.Close();
        Directory.Delete(folder);
    }

    [Theory]
    [InlineData("", "00 01FF 01FF00 02 FF FFFF01")]
    [InlineData("01FF", "01FF 01FF00")]
    [InlineData("FF", "FF FFFF01")]
    [InlineData("03", "")]
    public void A_prefix_may_end_with_the_highest_byte(string prefix, string found)
    {
        var map = new MemoryMap();
        Array.ForEach("00 01FF 01FF00 02 FF FFFF01".Split(' '), key => map.Put(Convert.FromHexString(key), []));
        Assert.Equal(
            found,
            string.Join(
                ' ', map.ScanPrefix(Convert.FromHexString(prefix)).Select(entry => Convert.ToHexString(entry.Key))));
    }

    [Fact]
    public void A_map_that_is_closed_within_a_restore_gives_its_memory_back()
    {
        var memory = new StateMemory(new RocksDisk(), maxBytes: 1000);
        var map = memory.CreateMap("counts");
        map.BeginRestore();
        map.Put("key"u8, new byte[500]);
        memory.Add(1000);
        Assert.True(memory.IsFull);
        map.Close();
        Assert.False(memory.IsFull);
        Assert.Null(map.Get("key"u8));
    }

    [Fact]
    public void A_scan_throws_if_the_store_is_disposed_during_it()
    {
        var folder = Directory.CreateTempSubdirectory("milena-disk-").FullName;
        var disk = new RocksDisk(folder).Open("counts");
        disk.Write(
            Enumerable.Range(0, 1000)
                .Select(
                    i => KeyValuePair.Create(
                        System.Text.Encoding.UTF8.GetBytes($"{i:0000}"), (byte[]?)new byte[1000])));
        using var entries = disk.Scan(null, null).GetEnumerator();
        Assert.True(entries.MoveNext());
        var abandoned = disk.Scan(null, null).GetEnumerator();
        Assert.True(abandoned.MoveNext());
        disk.Dispose();
        Assert.Throws<StreamsException>(() => Enumerable.Range(0, 1000).All(_ => entries.MoveNext()));
        Assert.Empty(Directory.GetDirectories(folder));
        Directory.Delete(folder);
    }

    [Fact]
    public void Opening_a_store_deletes_folders_of_killed_processes_but_not_folders_in_use()
    {
        var folder = Directory.CreateTempSubdirectory("milena-disk-").FullName;
        var entry = KeyValuePair.Create("key"u8.ToArray(), (byte[]?)[1]);
        var open = new RocksDisk(folder).Open("counts");
        open.Write([entry]);
        var path = Directory.GetDirectories(folder).Single();
        // Simulate the folder of a killed process: it has database files, but no process holds its lock.
        var abandonedFolder = Directory.CreateDirectory(Path.Combine(folder, $"counts-1-{Guid.NewGuid():N}")).FullName;
        foreach (var file in Directory.GetFiles(path))
        {
            File.Copy(file, Path.Combine(abandonedFolder, Path.GetFileName(file)));
        }

        File.WriteAllBytes(Path.Combine(abandonedFolder, "sorted-1"), [1]);
        var unrelatedFolder = Directory.CreateDirectory(Path.Combine(folder, "photos")).FullName;
        using (var next = new RocksDisk(folder).Open("counts"))
        {
            Assert.Null(next.Get(entry.Key));
        }

        Assert.Equal(
            [unrelatedFolder, path],
            Directory.GetDirectories(folder).Order().OrderBy(directory => directory != unrelatedFolder));
        Assert.Equal(entry.Value, open.Get(entry.Key));
        open.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_scan_that_meets_a_damaged_file_fails_its_task_instead_of_ending_early(bool isBack)
    {
        var folder = Directory.CreateTempSubdirectory("milena-disk-").FullName;
        var disk = new RocksDisk(folder);
        var savedFolder = Path.Combine(folder, "kept");
        using (var written = disk.Open("counts"))
        {
            written.Write(
                Enumerable.Range(0, 2000)
                    .Select(_ => KeyValuePair.Create(Guid.NewGuid().ToByteArray(), (byte[]?)new byte[20])));
            written.Keep(savedFolder);
        }

        var table = Directory.GetFiles(savedFolder, "*.sst").Single();
        var bytes = File.ReadAllBytes(table);
        bytes[bytes.Length / 2] ^= 0xFF;
        File.WriteAllBytes(table, bytes);
        using (var map = GuardedDisk.Open(disk, "counts", savedFolder))
        {
            var error = Assert.Throws<StreamsException>(
                () => (isBack ? map.ScanBack(null, null) : map.Scan(null, null)).Count());
            Assert.StartsWith(
                "The disk fails that keeps the state store counts", error.Message, StringComparison.Ordinal);
        }

        Directory.Delete(folder, recursive: true);
    }

    private static void AssertSame(
        IEnumerable<KeyValuePair<string, string>> expected, IEnumerable<KeyValuePair<byte[], byte[]>> actual) =>
        Assert.Equal(
            expected,
            actual.Select(pair =>
                KeyValuePair.Create(
                    System.Text.Encoding.UTF8.GetString(pair.Key), System.Text.Encoding.UTF8.GetString(pair.Value))));
}
