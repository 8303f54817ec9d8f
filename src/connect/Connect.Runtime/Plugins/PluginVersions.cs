using System.Text.RegularExpressions;
using Milena.Connect.Api;
using NuGet.Versioning;

namespace Milena.Connect.Runtime;

/// <summary>The versions that a setting such as <c>connector.plugin.version</c> allows.</summary>
/// <remarks>
/// As in Kafka: <c>1.2</c> is exactly that version, <c>[1.2,2.0)</c> is a range with inclusive or exclusive ends, and
/// <c>(,1.0],[1.2,)</c> is a list of ranges. An empty value or <c>latest</c> allows every version.
/// </remarks>
internal sealed partial class PluginVersions
{
    private const string Latest = "latest";

    private readonly List<VersionRange> _ranges = [];

    private PluginVersions()
    {
    }

    public static PluginVersions Any { get; } = new();

    /// <exception cref="ConfigException">The string is neither a version nor a range of versions.</exception>
    public static PluginVersions Parse(string? text)
    {
        var trimmed = text?.Trim() ?? "";
        if (trimmed.Length == 0 || trimmed.Equals(Latest, StringComparison.OrdinalIgnoreCase))
        {
            return Any;
        }

        var versions = new PluginVersions();
        foreach (var rangeText in SplitRanges(trimmed))
        {
            if (!VersionRange.TryParse(rangeText, allowFloating: false, out var range))
            {
                throw CreateSyntaxError(trimmed);
            }

            versions._ranges.Add(range);
        }

        if (versions._ranges.Count == 0)
        {
            throw CreateSyntaxError(trimmed);
        }

        return versions;
    }

    /// <summary>
    /// For a built-in plug-in only lower bounds count, because an upgrade of the program replaces the pinned version.
    /// </summary>
    public bool Allow(Plugin plugin)
    {
        var ranges = _ranges.Select(
            range => plugin.IsBuiltIn ? new VersionRange(range.MinVersion, range.IsMinInclusive) : range);
        return _ranges.Count == 0 || ranges.Any(range => range.Satisfies(ParseForComparison(plugin.Version)));
    }

    /// <summary>
    /// Orders the copies of a plug-in; the highest wins. An installed copy precedes the built-in one, so that upgrading
    /// the program does not displace it.
    /// </summary>
    public static (bool IsPreferred, NuGetVersion Version) RankOf(Plugin plugin)
    {
        var version = ParseForComparison(plugin.Version);
        return (IsPreferred: !plugin.IsBuiltIn && !PluginVersionMigration.YieldsToBuiltIn(version), version);
    }

    /// <summary>Parses a version for comparisons. An invalid version sorts before all others.</summary>
    public static NuGetVersion ParseForComparison(string version) =>
        NuGetVersion.TryParse(version, out var parsed) ? parsed : new NuGetVersion(0, 0, 0, releaseLabel: "0");

    private static IEnumerable<string> SplitRanges(string text)
    {
        if (text[0] is '[' or '(')
        {
            return Ranges().Match(text).Groups["range"].Captures.Select(capture => capture.Value);
        }

        // NuGet reads a bare version as a minimum; the brackets make it exact.
        return [$"[{text}]"];
    }

    private static ConfigException CreateSyntaxError(string text) =>
        new($"'{text}' is no version of a plug-in, such as 1.2.0, and no range of them, such as [1.2,2.0).");

    /// <summary>Matches comma-separated ranges, each in brackets or parentheses: <c>(,1.0],[1.2,)</c>.</summary>
    [GeneratedRegex(@"^(?<range>[\[(][^\[\]()]*[\])])(?:\s*,\s*(?<range>[\[(][^\[\]()]*[\])]))*$")]
    private static partial Regex Ranges();
}
