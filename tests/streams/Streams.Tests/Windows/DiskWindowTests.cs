using System.Text;
using Milena.Streams.Disk;
using Milena.Streams.Tests.KafkaJoinParity;
using Milena.Streams.Tests.KafkaParity;

namespace Milena.Streams.Tests.Windows;

/// <summary>Windows that have to go to the disk, beside those in memory.</summary>
[Trait("Set", "Full")]
public sealed class DiskWindowTests : IDisposable
{
    private const long RetentionMs = 400_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-windows-").FullName;

    /// <summary>Those with windows, sessions or joins of streams.</summary>
    public static TheoryData<string> Names =>
        [.. Topologies.All.Keys.Concat(JoinTopologies.All.Keys).Where(IsSingleTaskWithWindows)];

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    [InlineData(4, true)]
    public void Windows_that_outgrow_the_memory_are_as_those_that_do_not(int seed, bool isOrderedByTime)
    {
        var memory = new StateMemory(new RocksDisk(_folder), maxBytes: 30_000);
        WindowEntries expected = new MemoryWindows(RetentionMs, isOrderedByTime);
        var actual = memory.CreateWindows("windows", RetentionMs, isOrderedByTime);
        var random = new Random(seed);
        var now = 2_000_000L;
        var hasWritten = false;
        for (var i = 0; i < 20_000; i++)
        {
            // Rarely, all that there is grows old at once.
            now += random.Next(8000) == 0 ? 3 * RetentionMs : random.Next(100);
            var start = now - (random.Next(3) == 0 ? random.Next((int)RetentionMs + 80_000) : 0);
            // Some keys begin as others do.
            var key = Encoding.UTF8.GetBytes(new string('k', random.Next(1, 4)) + random.Next(100));
            var value = Encoding.UTF8.GetBytes(new string('v', random.Next(30)) + i);
            var to = start + random.Next((int)RetentionMs);
            switch (random.Next(10))
            {
                case < 4:
                    Assert.Equal(expected.Put(key, start, value), actual.Put(key, start, value));
                    break;
                case 4:
                    Assert.Equal(expected.Put(key, start, null), actual.Put(key, start, null));
                    break;
                case 5 when !isOrderedByTime:
                    expected.Add(key, start, value);
                    actual.Add(key, start, value);
                    break;
                case < 8:
                    Assert.Equal(expected.Get(key, start), actual.Get(key, start));
                    break;
                default:
                    Assert.Equal(
                        expected.Fetch(key, start, to).Select(Text), actual.Fetch(key, start, to).Select(Text));
                    break;
            }

            if (i % 500 == 0)
            {
                Assert.Equal(FetchAllSorted(expected, start, to), FetchAllSorted(actual, start, to));
                hasWritten |= Directory.GetDirectories(_folder).Length > 0;
            }
        }

        Assert.True(hasWritten, "All had room in memory.");
        actual.Close();
        Assert.Empty(Directory.GetDirectories(_folder));
        Assert.False(memory.IsFull);
    }

    [Theory]
    [InlineData(1, 2000, 100_000_000, false)]
    [InlineData(2, 2000, 20_000, true)]
    [InlineData(3, 70_001, 200_000, true)]
    public void The_records_of_a_join_are_found_in_their_order_across_spills_and_restarts(
        int seed, int retentionMs, int maxBytes, bool usesDisk)
    {
        var memory = new StateMemory(new RocksDisk(_folder), maxBytes);
        var expected = new MemoryWindows(retentionMs);
        var actual = memory.CreateWindows("join", retentionMs);
        var random = new Random(seed);
        var now = 2_000_000L;
        var hasWritten = false;
        for (var i = 1; i <= 10_000; i++)
        {
            now += random.Next(20);
            // Many times are equal, some are late, and a few keys are frequent.
            var time = (now - (random.Next(4) == 0 ? random.Next(retentionMs + 500) : 0)) / 50 * 50;
            var key = Encoding.UTF8.GetBytes($"k{random.Next(random.Next(4) == 0 ? 3 : 500)}");
            var value = Encoding.UTF8.GetBytes($"{i}".PadRight(random.Next(500) == 0 ? 20_000 : random.Next(200)));
            expected.Add(key, time, value);
            actual.Add(key, time, value);
            var from = time - random.Next(retentionMs);
            var to = from + random.Next(4000);
            Assert.Equal(expected.Fetch(key, from, to).Select(Text), actual.Fetch(key, from, to).Select(Text));
            if (i is 4000 or 5500)
            {
                // A slow writer holds the expiry back for a while.
                expected.SetExpiryLimit(i == 4000 ? now : long.MaxValue);
                actual.SetExpiryLimit(i == 4000 ? now : long.MaxValue);
            }

            if (i % 3000 == 0)
            {
                hasWritten |= Directory.GetDirectories(_folder).Length > 0;
                using var file = new MemoryStream();
                using var writer = new StateWriter(file, _folder);
                actual.Save(writer);
                actual.Close();
                file.Position = 0;
                using var reader = new StateReader(file, _folder);
                actual = memory.CreateWindows("join", retentionMs);
                actual.Load(reader);
            }
        }

        Assert.Equal(usesDisk, hasWritten);
        actual.Close();
        memory.Add(maxBytes);
        Assert.False(memory.IsFull);
        memory.Add(1);
        Assert.True(memory.IsFull);
    }

    [Fact]
    public void A_join_whose_windows_fit_into_the_memory_never_uses_the_disk()
    {
        var windows = new StateMemory(new RocksDisk(_folder), maxBytes: 4_000_000)
            .CreateWindows("join", retentionMs: 2000);
        for (var time = 0; time < 50_000; time++)
        {
            windows.Add(BitConverter.GetBytes(time), time, new byte[1000]);
        }

        Assert.Empty(Directory.GetDirectories(_folder));
        windows.Close();
    }

    [Fact]
    public void Closed_windows_forget_their_expiry_time()
    {
        var memory = new StateMemory(new RocksDisk(_folder), maxBytes: 30_000);
        WindowEntries[] stores = [new MemoryWindows(RetentionMs), memory.CreateWindows("windows", RetentionMs, false)];
        foreach (var windows in stores)
        {
            windows.Put("key"u8, 10 * RetentionMs, [1]);
            windows.Close();

            Assert.True(windows.Put("key"u8, RetentionMs, [2]));
            windows.Close();
        }
    }

    /// <summary>Aggregates, sessions, joins and their topics with next to no memory.</summary>
    [Theory]
    [MemberData(nameof(Names))]
    public void A_task_writes_the_same_with_its_state_on_disk(string topology)
    {
        var random = new Random(5);
        var time = 20_000L;
        var records = Enumerable.Range(0, 300).Select(
            _ =>
                ($"k{random.Next(6)}", (string?)$"{random.Next(10)}",
                    (time += random.Next(900)) - (random.Next(4) == 0 ? random.Next(9000) : 0)))
                    .ToList();
        var inMemory = new TaskRun(topology);
        var onDisk = new TaskRun(topology, memory: new StateMemory(new RocksDisk(_folder), maxBytes: 200));
        inMemory.Send(records);
        onDisk.Send(records);
        Assert.NotEmpty(inMemory.Written);
        Assert.Equal(inMemory.Written, onDisk.Written);
        onDisk.Close();
        Assert.Empty(Directory.GetDirectories(_folder));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static bool IsSingleTaskWithWindows(string name)
    {
        var topology = TaskRun.Build(name);
        return topology.Stores.Values.Any(store => store.Retention is not null)
            && Subtopology.SplitTopology(topology).Count == 1;
    }

    private static List<string> FetchAllSorted(WindowEntries windows, long from, long to)
    {
        var all = windows.FetchAll(from, to).ToList();
        Assert.Equal(
            all.Select(entry => (entry.StartMs, Encoding.UTF8.GetString(entry.Key))).OrderBy(entry => entry.StartMs)
                .ThenBy(entry => entry.Item2, StringComparer.Ordinal),
            all.Select(entry => (entry.StartMs, Encoding.UTF8.GetString(entry.Key))));
        // Several of one key and time have no order there.
        return
        [
            .. all.Select(
                entry => $"{entry.StartMs} {Encoding.UTF8.GetString(entry.Key)} {Encoding.UTF8.GetString(entry.Value)}")
                .Order(StringComparer.Ordinal)
        ];
    }

    private static string Text((long StartMs, byte[] Value) window) =>
        $"{window.StartMs} {Encoding.UTF8.GetString(window.Value)}";
}
