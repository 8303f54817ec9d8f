using System.Buffers.Text;
using System.Text.Json.Serialization;

namespace Milena.Connect.Runtime;

/// <summary>All packages that are installed for the cluster. Each change writes the whole list.</summary>
/// <param name="Offset">
/// The offset at which the writer expected this list to be stored. Readers ignore the list if it is stored at a
/// different offset. -1 if there is no list.
/// </param>
/// <param name="Previous">The offset of the list that it replaces.</param>
internal sealed record PackageList(long Offset, long Previous, IReadOnlyList<SharedPackage> Packages)
{
    public static PackageList None { get; } = new(-1, -1, []);

    /// <summary>The topic to which the list was written.</summary>
    public Guid TopicId { get; init; }

    /// <summary>The log id for which the list was signed.</summary>
    public Guid LogId { get; init; }

    /// <summary>Reads <see cref="LogId"/> without parsing the JSON, whose signature is not checked yet.</summary>
    public static Guid? FindLogId(ReadOnlySpan<byte> json)
    {
        var prefix = "\"logId\":\""u8;
        var index = json.LastIndexOf(prefix);
        return index >= 0 && Utf8Parser.TryParse(json[(index + prefix.Length)..], out Guid id, out _) ? id : null;
    }
}

/// <summary>One version of a package, as the list stores it.</summary>
internal sealed record SharedPackage(
    string Id,
    string Version,
    string Description,
    IReadOnlyList<string> Kinds,
    bool IsOfMilena,
    string? Authors,
    string? License,
    string? ProjectUrl,
    string InstalledBy,
    long InstalledAtMs,
    Upload Upload)
{
    /// <summary>
    /// The name includes the content hash, because .NET does not reload changed assemblies from a path it has loaded.
    /// </summary>
    [JsonIgnore]
    public string FolderName => $"{Id}.{Version}-{Upload.Sha256[..12]}";

    /// <param name="version">Null for any.</param>
    public bool Matches(string id, string? version) =>
        Id.Equals(id, StringComparison.OrdinalIgnoreCase)
        && (version is null || Version.Equals(version, StringComparison.OrdinalIgnoreCase));
}

/// <summary>
/// A bundle's location in the files topic. Its pieces have the keys <c>ID/0</c>, <c>ID/1</c> and so on.
/// </summary>
/// <param name="From">The inclusive lower bound of the pieces' offsets.</param>
/// <param name="To">The exclusive upper bound of the pieces' offsets.</param>
internal sealed record Upload(string Id, int Pieces, long From, long To, string Sha256);

/// <summary>A node's result of installing the packages of a list.</summary>
/// <param name="List">The <see cref="PackageList.Offset"/>.</param>
/// <param name="Problems">
/// For each <see cref="SharedPackage.FolderName"/>, why the package cannot be used; null if it is ready.
/// </param>
internal sealed record NodeReport(int Node, long List, IReadOnlyDictionary<string, string?> Problems);
