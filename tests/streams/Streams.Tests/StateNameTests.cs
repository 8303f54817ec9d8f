using Milena.Streams.Disk;
using Milena.Support;

namespace Milena.Streams.Tests;

/// <summary>The names of applications and stores become names of folders.</summary>
public sealed class StateNameTests : IDisposable
{
    private const int Partition = 100_000;

    private static readonly string[] Names = [.. PortableNames.Difficult, "a:b*?", "a/b", "größe"];
    private static readonly StoreCheckpoint Position = new(Guid.NewGuid(), 7, DateTimeOffset.UnixEpoch);

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-names-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Each_store_of_each_application_finds_its_own_saved_state()
    {
        var pairs = Names.SelectMany(_ => Names, (application, store) => (application, store)).ToList();
        foreach (var (application, store) in pairs)
        {
            new StateFolder(_folder, application)
                .Save(new TextStore(store) { Text = $"{application} {store}" }, Partition, Position);
        }

        Assert.Empty(PortableNames.FindProblems(_folder));
        foreach (var (application, store) in pairs)
        {
            Assert.Equal($"{application} {store}", await TakeAsync(application, store));
        }
    }

    [Theory]
    [InlineData("shop", "counts")]
    [InlineData("shop", "COUNTS")]
    [InlineData("query_CTAS_1", "Aggregate")]
    public async Task State_in_the_folders_of_earlier_releases_is_loaded(string application, string store)
    {
        SaveAsEarlierRelease(application, store);
        UnescapedStateFolders.Rename(_folder, application, [store]);
        UnescapedStateFolders.Rename(_folder, application, [store]);

        Assert.Empty(PortableNames.FindProblems(_folder));
        Assert.Equal("earlier", await TakeAsync(application, store));
    }

    [Fact]
    public async Task A_folder_of_an_earlier_release_replaces_no_newer_state_and_is_left_to_its_own_spelling()
    {
        SaveAsEarlierRelease("SHOP", "counts");
        UnescapedStateFolders.Rename(_folder, "Shop", ["counts"]);
        Assert.Equal("SHOP.state", Path.GetFileName(Assert.Single(Directory.GetDirectories(_folder))));

        new StateFolder(_folder, "SHOP").Save(new TextStore("counts") { Text = "newer" }, Partition, Position);
        UnescapedStateFolders.Rename(_folder, "SHOP", ["counts"]);

        Assert.Single(Directory.GetDirectories(_folder));
        Assert.Equal("newer", await TakeAsync("SHOP", "counts"));
    }

    [Fact]
    public void A_store_of_any_name_spills_into_a_folder_of_its_own()
    {
        foreach (var name in Names)
        {
            using var map = new RocksDisk(_folder).Open(name);
            Assert.Single(Directory.GetDirectories(_folder));
            Assert.Empty(PortableNames.FindProblems(_folder));
        }
    }

    private void SaveAsEarlierRelease(string application, string store)
    {
        new StateFolder(_folder, "a").Save(new TextStore("b") { Text = "earlier" }, 0, Position);
        var root = Path.Combine(_folder, $"{application}.state");
        Directory.Move(Path.Combine(_folder, "a.state"), root);
        Directory.Move(Path.Combine(root, "b-0"), Path.Combine(root, $"{store}-{Partition}"));
    }

    private async Task<string> TakeAsync(string application, string name)
    {
        var state = new StateFolder(_folder, application);
        var store = new TextStore(name);
        Assert.Equal([(name, Partition)], state.FindSaved([name]));
        Assert.Equal(Position, await state.TakeAsync(store, Partition, _ => Task.FromResult(true)));
        Assert.Empty(state.FindSaved([name]));
        return store.Text;
    }

    private sealed class TextStore(string name) : IPersistentStore
    {
        public string Name => name;

        public string Shape => "text";

        public string Text { get; set; } = "";

        public void Save(StateWriter writer) => writer.Write(Text);

        public void Load(StateReader reader) => Text = reader.ReadString();

        public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs) =>
            throw new NotSupportedException();

        public void Close() => Text = "";
    }
}
