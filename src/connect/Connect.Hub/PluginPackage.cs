namespace Milena.Connect.Hub;

/// <summary>Who supports a plug-in package.</summary>
public enum SupportLevel
{
    BuiltIn,
    Community,
}

/// <summary>The metadata of a plug-in package, for listings.</summary>
/// <param name="Kinds">The entries of <see cref="AllKinds"/> that occur in the package's tags; may be empty.</param>
public sealed record PluginPackage(
    string Id, string Version, string Description, IReadOnlyList<string> Kinds, SupportLevel Support)
{
    /// <summary>The tag by which packages with plug-ins are found.</summary>
    public const string Tag = "milena-connect";

    private const string BuiltInTag = "built-in";
    private const string BuiltInIdPrefix = "Milena.Connectors.";

    private static readonly char[] TagSeparators = [' ', ',', ';', '\t', '\r', '\n'];
    private static readonly char[] Whitespace = [' ', '\t', '\r', '\n'];

    public static IReadOnlyList<string> AllKinds { get; } = ["source", "sink", "transform", "converter", "database"];

    public string? Authors { get; init; }

    /// <summary>An SPDX expression such as <c>MIT</c>, or the name of a file in the package.</summary>
    public string? License { get; init; }

    public string? ProjectUrl { get; init; }

    /// <returns>Null for a package without the tag.</returns>
    public static PluginPackage? Of(string id, string version, string? description, string? tags)
    {
        var tagSet = (tags ?? "")
            .Split(TagSeparators, StringSplitOptions.RemoveEmptyEntries)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        if (!tagSet.Contains(Tag))
        {
            return null;
        }

        // Any publisher can set a tag, so also require Milena's own id prefix.
        var isBuiltIn = tagSet.Contains(BuiltInTag)
            && id.StartsWith(BuiltInIdPrefix, StringComparison.OrdinalIgnoreCase);
        var support = isBuiltIn ? SupportLevel.BuiltIn : SupportLevel.Community;
        return new PluginPackage(
            id, version, CollapseWhitespace(description), [.. AllKinds.Where(tagSet.Contains)], support);
    }

    /// <summary>Returns a copy with the publisher's details. Empty strings become null.</summary>
    internal PluginPackage WithPublisherDetails(string? authors, string? license, string? projectUrl) =>
        this with
        {
            Authors = NormalizeOptionalText(authors),
            License = NormalizeOptionalText(license),
            ProjectUrl = NormalizeOptionalText(projectUrl),
        };

    private static string? NormalizeOptionalText(string? text) =>
        CollapseWhitespace(text) is { Length: > 0 } line ? line : null;

    private static string CollapseWhitespace(string? text) =>
        string.Join(' ', (text ?? "").Split(Whitespace, StringSplitOptions.RemoveEmptyEntries));
}
