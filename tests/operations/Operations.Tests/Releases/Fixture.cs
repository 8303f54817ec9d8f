using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Support;

namespace Milena.Operations.Tests.Releases;

/// <summary>The folder with what one release has stored, and the nodes that run on it.</summary>
/// <remarks>
/// Connectors store paths, and a mirror stores the addresses of its source. So each release has a fixed folder and
/// fixed ports, and a lock file keeps other test runs away from them.
/// </remarks>
internal sealed class Fixture : IAsyncDisposable
{
    private const string Root = "/tmp/milena-fixtures";

    private static readonly JsonSerializerOptions Readable =
        new() { WriteIndented = true, NewLine = "\n", Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly FileStream _lock;

    private Fixture(string release, FileStream heldLock, ReleaseProgram? program)
    {
        _lock = heldLock;
        Release = release;
        Program = program;
        Node = new FixtureNode(this, "data", FreePorts.InARow(FixtureNode.PortCount));

        // Below the ports of FreePorts.
        var releaseNumber = ReleaseCache.Commits.Keys.OrderBy(Version.Parse).ToList().IndexOf(release);
        MirrorSource = new FixtureNode(this, "mirror-source", 9700 + (releaseNumber * FixtureNode.PortCount));
    }

    public string Release { get; }

    /// <summary>The release's own program while it is recorded. Otherwise null, and this build runs.</summary>
    public ReleaseProgram? Program { get; }

    /// <summary>Whether the node has started empty, and gets its state from the backup.</summary>
    public bool IsRestored { get; set; }

    public FixtureNode Node { get; }

    public FixtureNode MirrorSource { get; }

    public string Backup => PathOf("backup");

    private string Folder => $"{Root}/{Release}";

    private string Archive => Checkout.InProject("Operations.Tests", "Releases", "Fixtures", $"{Release}.tar.gz");

    private string FactsFile => Checkout.InProject("Operations.Tests", "Releases", "Fixtures", $"{Release}.json");

    /// <summary>Waits until no other test run uses the release's folder, and empties it.</summary>
    public static async Task<Fixture> ReserveAsync(string release, ReleaseProgram? program = null)
    {
        Directory.CreateDirectory(Root);
        var heldLock = await Wait.UntilAsync(() => Task.FromResult(TryLock(release)), file => file is not null);
        var fixture = new Fixture(release, heldLock!, program);
        if (Directory.Exists(fixture.Folder))
        {
            Directory.Delete(fixture.Folder, recursive: true);
        }

        Directory.CreateDirectory(fixture.PathOf("files"));
        return fixture;
    }

    public bool IsAtLeast(string release) => Version.Parse(Release) >= Version.Parse(release);

    public string PathOf(string name) => $"{Folder}/{name}";

    /// <returns>What the release has said about its state.</returns>
    public Facts Unpack()
    {
        using var archive = new GZipStream(File.OpenRead(Archive), CompressionMode.Decompress);
        TarFile.ExtractToDirectory(archive, Folder, overwriteFiles: false);
        return JsonSerializer.Deserialize<Facts>(File.ReadAllText(FactsFile))!;
    }

    /// <summary>Writes the archive, without the owners of its files, and the facts into the working copy.</summary>
    public void Pack(Facts facts, DateTimeOffset modified)
    {
        File.WriteAllText(FactsFile, JsonSerializer.Serialize(facts, Readable) + "\n");
        using var archive = new TarWriter(new GZipStream(File.Create(Archive), CompressionLevel.SmallestSize));
        var paths = Directory.GetFileSystemEntries(Folder, "*", SearchOption.AllDirectories);
        foreach (var path in paths.Order(StringComparer.Ordinal))
        {
            using var content = File.Exists(path) ? File.OpenRead(path) : null;
            var type = content is null ? TarEntryType.Directory : TarEntryType.RegularFile;
            var entry = new GnuTarEntry(type, Path.GetRelativePath(Folder, path)) { ModificationTime = modified };
            if (content is not null)
            {
                entry.DataStream = content;
            }

            archive.WriteEntry(entry);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await using (_lock)
        {
            await Node.DisposeAsync();
            await MirrorSource.DisposeAsync();
            Directory.Delete(Folder, recursive: true);
        }
    }

    private static FileStream? TryLock(string release)
    {
        try
        {
            return new FileStream($"{Root}/{release}.lock", FileMode.OpenOrCreate, FileAccess.Read, FileShare.None);
        }
        catch (IOException)
        {
            // Another test run has it.
            return null;
        }
    }
}
