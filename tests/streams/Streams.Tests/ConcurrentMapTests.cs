using Milena.Streams.Disk;

namespace Milena.Streams.Tests;

/// <summary>Reads a map concurrently with a writer whose entries move between pooled arrays and the disk.</summary>
[Trait("Set", "Full")]
public sealed class ConcurrentMapTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-disk-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(false, 0, 5000)]
    [InlineData(true, 100_000, 5000)]
    // These generations are large enough to become table files.
    [InlineData(true, 13_000_000, 100_000)]
    public async Task A_map_keeps_its_entries_while_it_is_queried_and_across_a_restart(
        bool hasDisk, int maxBytes, int keys)
    {
        var memory = new StateMemory(hasDisk ? new RocksDisk(_folder) : null, maxBytes);
        var map = memory.CreateMap("table");
        Write(map, keys, round: 0);
        var snapshot = map.Scan();
        var writing = Task.Run(() => Write(map, keys, round: 1));
        var random = new Random(1);
        for (var i = 0; i < keys && !writing.IsCompleted; i++)
        {
            var number = random.Next(keys);
            var found = map.Get(KeyOf(number));
            Assert.True(
                AreEqual(ValueOf(number, 0), found) || AreEqual(ValueOf(number, 1), found),
                $"Key {number} has a foreign value.");
        }

        await writing;
        AssertHolds(snapshot, keys, round: 0);
        using var file = new MemoryStream();
        using var writer = new StateWriter(file, _folder);
        map.Save(writer);
        map.Close();
        file.Position = 0;
        using var reader = new StateReader(file, _folder);
        map.Load(reader);
        AssertHolds(map.Scan(), keys, round: 1);
        Assert.All(Enumerable.Range(0, 300), number => Assert.Equal(ValueOf(number, 1), map.Get(KeyOf(number))));
        map.Close();
        memory.Add(maxBytes);
        Assert.False(memory.IsFull);
        memory.Add(1);
        Assert.True(memory.IsFull);
    }

    /// <summary>
    /// Keys sort as their numbers. The first is empty, and the next ones are larger than a pooled array.
    /// </summary>
    private static byte[] KeyOf(int number)
    {
        if (number == 0)
        {
            return [];
        }

        var padding = new byte[number < 4 ? 300_000 : 0];
        return [.. padding, (byte)(number >> 16), (byte)(number >> 8), (byte)number];
    }

    private static byte[]? ValueOf(int number, int round) =>
        (number + round) % 7 == 3
            ? null
            : [.. Enumerable.Repeat((byte)(number + round), (number + (round * 50)) % 140)];

    private static bool AreEqual(byte[]? expected, byte[]? actual) =>
        expected is null ? actual is null : actual is not null && expected.AsSpan().SequenceEqual(actual);

    private static void Write(ByteMap map, int keys, int round)
    {
        for (var number = 0; number < keys; number++)
        {
            if (ValueOf(number, round) is { } value)
            {
                map.Put(KeyOf(number), value);
            }
            else
            {
                map.Remove(KeyOf(number));
            }
        }
    }

    private static void AssertHolds(IEnumerable<KeyValuePair<byte[], byte[]>> entries, int keys, int round)
    {
        var numbers = Enumerable.Range(0, keys).Where(number => ValueOf(number, round) is not null).ToList();
        var found = entries.ToList();
        Assert.Equal(numbers.Count, found.Count);
        Assert.DoesNotContain(
            numbers.Zip(found),
            pair => !AreEqual(KeyOf(pair.First), pair.Second.Key)
                || !AreEqual(ValueOf(pair.First, round), pair.Second.Value));
    }
}
