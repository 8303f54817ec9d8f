namespace Milena.Settings;

/// <summary>
/// The log directories of one broker that keep their replicas but take no new ones (<c>cordoned.log.dirs</c>,
/// KIP-1066).
/// </summary>
/// <remarks>Full paths are compared, so a relative path equals the absolute one that clients see.</remarks>
public static class CordonedLogDirs
{
    public const string Setting = "cordoned.log.dirs";

    private const string All = "*";

    /// <param name="directories">The paths of all the log directories that the broker is configured with.</param>
    /// <returns>Null when the broker can have this value, else one sentence that says what is wrong.</returns>
    public static string? Check(string value, IEnumerable<string> directories)
    {
        var members = SettingDefinition.SplitList(value);
        if (members.Contains(All))
        {
            return members.Length == 1
                ? null
                : DescribeInvalidValue(value, $"{All} means all log directories, and stands alone");
        }

        var known = directories.Select(NormalizePath).ToHashSet();
        var unknown = members.Where(member => !known.Contains(NormalizePath(member))).ToList();
        if (unknown.Count > 0)
        {
            return DescribeInvalidValue(
                value, $"not among the log directories of this broker: {string.Join(", ", unknown)}");
        }

        return null;
    }

    /// <returns>
    /// The full paths of the directories that the value names. Other entries, such as a directory removed at a restart,
    /// are ignored.
    /// </returns>
    public static IReadOnlySet<string> Of(string value, IEnumerable<string> directories)
    {
        var members = SettingDefinition.SplitList(value).Select(NormalizePath).ToHashSet();
        return directories.Select(NormalizePath)
            .Where(directory => members.Contains(All) || members.Contains(directory))
            .ToHashSet();
    }

    /// <summary>Whether the change cordons no additional directory.</summary>
    public static bool OnlyUncordons(string before, string after) =>
        SettingDefinition.SplitList(after).All(SettingDefinition.SplitList(before).Contains);

    /// <summary>
    /// The full path without a trailing slash. A path with a null character is returned unchanged, because GetFullPath
    /// would throw.
    /// </summary>
    private static string NormalizePath(string path) =>
        path == All || path.Contains('\0') ? path : Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private static string DescribeInvalidValue(string value, string reason) =>
        $"Invalid value {value} for configuration {Setting}: {reason}.";
}
