using Milena.Streams.Disk;

namespace Milena.Streams.Tests.Tasks;

/// <summary>Tables whose entries lie in a map that the application supplies.</summary>
public sealed class CustomStoreTests
{
    [Fact]
    public void A_custom_store_receives_all_changes_and_is_restored_from_the_changelog()
    {
        var maps = new List<IDiskMap>();
        var builder = new StreamsBuilder();
        builder.Table<string, string>("in", store: new Materialized<string, string>
        {
            Name = "names",
            OwnStore = name =>
            {
                maps.Add(new RocksDisk().Open(name));
                return maps[^1];
            },
        });
        using var first = new TestTask(builder.Build());
        first.Task.Open();
        first.Add("in", "gone", "x");
        first.Add("in", "key", "y", timestampMs: 7);
        first.Add("in", "gone", null, timestampMs: 8);
        first.Run();

        using var second = new TestTask(builder.Build());
        first.Logged.ForEach(entry => second.Task.Stores["names"].Restore(entry.Key, entry.Value, entry.TimestampMs));
        Assert.Equal(2, maps.Count);
        Assert.All(
            maps, map => Assert.Equal([0, 0, 0, 0, 0, 0, 0, 7, (byte)'y'], Assert.Single(map.Scan(null, null)).Value));
    }

    [Fact]
    public void A_custom_store_must_be_empty_and_unversioned()
    {
        var store = new Materialized<string, string>
        {
            Name = "names",
            OwnStore = name =>
            {
                var map = new RocksDisk().Open(name);
                map.Write([new([1], [2])]);
                return map;
            },
        };
        var builder = new StreamsBuilder();
        builder.Table<string, string>("in", store: store);
        Assert.Contains(
            "has to be empty",
            Assert.Throws<StreamsException>(() => new TestTask(builder.Build())).Message,
            StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(
            () => new StreamsBuilder().AddKeyValueStore(store with { History = TimeSpan.FromHours(1) }));
    }

    [Fact]
    public void A_map_that_cannot_be_opened_closes_the_earlier_ones_of_its_task()
    {
        var first = new EmptyMap();
        var opened = 0;
        IDiskMap OpenOnlyOnce(string name)
        {
            opened++;
            if (opened > 1)
            {
                throw new IOException("No room.");
            }

            return first;
        }

        var store = new Materialized<string, string> { OwnStore = OpenOnlyOnce };
        var builder = new StreamsBuilder();
        builder.Table<string, string>("in", store: store with { Name = "first" })
            .ToStream()
            .ToTable(store: store with { Name = "second" });

        Assert.Throws<IOException>(() => new TestTask(builder.Build()));
        Assert.True(first.IsDisposed);
    }

    private sealed class EmptyMap : IDiskMap
    {
        public bool IsDisposed { get; private set; }

        public long Count => 0;

        public byte[]? Get(ReadOnlySpan<byte> key) => null;

        public void Write(IEnumerable<KeyValuePair<byte[], byte[]?>> changes) => throw new NotSupportedException();

        public IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from, byte[]? to) => [];

        public void Dispose() => IsDisposed = true;
    }
}
