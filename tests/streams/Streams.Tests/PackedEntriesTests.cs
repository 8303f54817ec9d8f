using System.Text;

namespace Milena.Streams.Tests;

/// <summary>Tests the packed table and the types built on it, using dictionaries as the reference.</summary>
public sealed class PackedEntriesTests
{
    [Theory]
    [InlineData(1, 10)]
    [InlineData(2, 300)]
    [InlineData(3, 10_000)]
    public void A_table_holds_the_last_value_of_each_key(int seed, int keyCount)
    {
        var random = new Random(seed);
        byte[] alphabet = [0, 1, 127, 128, 255];
        var keys = Enumerable.Range(0, keyCount).Select(_ => random.GetItems(alphabet, random.Next(20))).ToList();
        var table = new PackedEntries();
        var expected = new SortedDictionary<byte[], byte[]?>(ByteOrder.Instance);
        for (var i = 1; i <= 40_000; i++)
        {
            var key = keys[random.Next(keyCount)];
            Assert.Equal(expected.TryGetValue(key, out var known), table.TryGet(key, out var entry));
            Assert.True(known is null || entry.Value.SequenceEqual(known));
            if (random.Next(4) == 0)
            {
                table.Remove(key);
                expected.Remove(key);
            }
            else
            {
                var value = new byte[random.Next(random.Next(2000) == 0 ? 600_000 : 60)];
                random.NextBytes(value);
                expected[key] = random.Next(10) == 0 ? null : value;
                table.Put(key, expected[key]);
            }

            if (i % 20_000 == 0)
            {
                Assert.Equal(expected.Select(Text), table.Sort(_ => true).Select(Text));
                Assert.Equal(
                    expected.Sum(pair => StoreSize.EstimateEntryBytes(pair.Key, pair.Value ?? [])), table.Bytes);
                table.Clear(willRefill: true);
                expected.Clear();
            }
        }
    }

    [Fact]
    public void The_space_of_removed_entries_is_used_again()
    {
        var table = new PackedEntries();
        var value = new byte[10_000];
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 10_000; i++)
        {
            table.Put(BitConverter.GetBytes(i), value);
            table.Remove(BitConverter.GetBytes(i - 10));
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 20_000_000);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_change_buffer_returns_the_latest_change_per_key_in_insertion_order(int seed)
    {
        var random = new Random(seed);
        var buffer = new ChangeBuffer();
        var expected = new OrderedDictionary<string, (string Text, int Bytes)>();
        for (var i = 0; i < 20_000; i++)
        {
            var name = $"k{random.Next(200)}";
            var key = Encoding.UTF8.GetBytes(name);
            var before = buffer.CopyChange(key);
            var expectedBefore = expected.TryGetValue(name, out var known) ? known.Text : null;
            if (random.Next(10) == 0)
            {
                buffer.Remove(key);
                expected.Remove(name);
            }
            else
            {
                byte[]? value = null;
                if (random.Next(10) != 0)
                {
                    var maxLength = random.Next(300) == 0 ? 40_000 : 200;
                    value = new byte[random.Next(maxLength)];
                }

                random.NextBytes(value.AsSpan());
                var change = new LoggedChange(value?.AsMemory(), i, random.Next(10) == 0 ? [new("v", null)] : []);
                expected[name] = (Text(change), key.Length + (value?.Length ?? 0));
                var isKept = random.Next(2) == 0;
                buffer.Put(key, change, isKept);
                if (!isKept)
                {
                    value.AsSpan().Clear();
                }
            }

            Assert.Equal(expectedBefore, before is null ? null : Text(before.Value));
            if (random.Next(500) == 0)
            {
                Assert.Equal(expected.Values.Sum(change => change.Bytes), buffer.Bytes);
                Assert.Equal(
                    expected.Select(pair => $"{pair.Key} {pair.Value.Text}"),
                    buffer.EnumerateInOrder()
                        .Select(pair => $"{Encoding.UTF8.GetString(pair.Key.Span)} {Text(pair.Change)}"));
                buffer.Clear();
                expected.Clear();
            }
        }
    }

    [Fact]
    public void A_map_in_memory_keeps_the_saved_format_of_earlier_releases()
    {
        var saved = Convert.FromHexString("02000000" + "0261030102" + "026201");
        var map = new MemoryMap();
        using var reader = new StateReader(new MemoryStream(saved), "");
        map.Load(reader);
        Assert.Equal("0102", Convert.ToHexString(map.Get("a"u8)!));
        using var file = new MemoryStream();
        using var writer = new StateWriter(file, "");
        map.Save(writer);
        Assert.Equal(saved, file.ToArray());
    }

    private static string Text(KeyValuePair<byte[], byte[]?> entry) =>
        $"{Convert.ToHexString(entry.Key)} {(entry.Value is null ? "none" : Convert.ToHexString(entry.Value))}";

    private static string Text(LoggedChange change) =>
        $"{change.TimestampMs} {change.Headers.Count} {(change.Value is { } value ? Convert.ToHexString(value.Span) : "none")}";
}
