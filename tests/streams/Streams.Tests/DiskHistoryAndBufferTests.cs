using System.Text;
using Milena.Streams.Disk;

namespace Milena.Streams.Tests;

/// <summary>Compares versioned stores and suppression buffers that spill to disk with in-memory ones.</summary>
public sealed class DiskHistoryAndBufferTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-disk-").FullName;
    private readonly Random _random = new(1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_versioned_store_returns_the_same_results_on_disk_and_after_a_reload(bool hasDisk)
    {
        var memory = new StateMemory(new RocksDisk(_folder), maxBytes: 20_000);
        var expected = new Versions(500);
        var actual = new Versions(500, hasDisk ? new("prices", memory) : null);
        for (var now = 1000; now < 7000; now++)
        {
            var key = Key(200);
            var fromMs = now - _random.Next(600);
            var entry = _random.Next(5) == 0 ? null : Encoding.UTF8.GetBytes($"{now}");
            Assert.Equal(expected.Put(key, entry, fromMs), actual.Put(key, entry, fromMs));
            var queriedKey = Key(200);
            var atMs = now - _random.Next(600);
            Assert.Equal(expected.Find(queriedKey, atMs), actual.Find(queriedKey, atMs));
            if (now == 4000)
            {
                Reopen(actual.Save, actual.Clear, actual.Load);
            }
        }

        Assert.Equal(hasDisk, Directory.GetDirectories(_folder).Length > 0);
        actual.Clear();
        AssertReleased(memory);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_buffer_emits_in_the_same_order_on_disk_and_after_it_was_saved(bool hasDisk)
    {
        var memory = new StateMemory(hasDisk ? new RocksDisk(_folder) : null, maxBytes: 20_000);
        var expected = new MemoryBuffer();
        var actual = memory.CreateBuffer("held");
        for (var now = 0; now < 5000 || expected.Count > 0; now++)
        {
            if (now < 5000 && _random.Next(5) > 0)
            {
                var key = Key(3000);
                var timeMs = (now - _random.Next(800)) / 10;
                var value = Encoding.UTF8.GetBytes($"{now}");
                Assert.Equal(expected.Get(key), actual.Get(key));
                Assert.Equal(
                    expected.Put(key, timeMs, value, value.Length), actual.Put(key, timeMs, value, value.Length));
            }
            else if (expected.First is { } first)
            {
                var (_, key, value) = first;
                Assert.Equal(key, actual.First?.Key);
                Assert.Equal(value, actual.First?.Value);
                expected.Remove(key);
                actual.Remove(key);
            }

            Assert.Equal(
                (expected.Count, expected.SizeBytes, expected.FirstTimeMs),
                (actual.Count, actual.SizeBytes, actual.FirstTimeMs));
            if (now == 3000)
            {
                Reopen(actual.Save, actual.Close, actual.Load);
            }
        }

        Assert.Equal(hasDisk, Directory.GetDirectories(_folder).Length > 0);
        actual.Close();
        AssertReleased(memory);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private byte[] Key(int keys) => Encoding.UTF8.GetBytes($"key-{_random.Next(keys)}");

    private void Reopen(Action<StateWriter> save, Action close, Action<StateReader> load)
    {
        using var file = new MemoryStream();
        using var writer = new StateWriter(file, _folder);
        save(writer);
        close();
        file.Position = 0;
        using var reader = new StateReader(file, _folder);
        load(reader);
    }

    private void AssertReleased(StateMemory memory)
    {
        Assert.Empty(Directory.GetDirectories(_folder));
        memory.Add(20_000);
        Assert.False(memory.IsFull);
    }
}
