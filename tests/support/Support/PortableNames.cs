using System.Text.RegularExpressions;

namespace Milena.Support;

/// <summary>Judges on any system whether the files of a folder could exist on Windows and macOS.</summary>
public static partial class PortableNames
{
    /// <summary>Legal topic names that are a problem as names of files.</summary>
    public static IReadOnlyList<string> Difficult { get; } =
        [
            "ORDERS", "orders", "Orders", "orders.", "con", "nul.x", "COM1.a.b", new('x', 249),
            new string('x', 248) + "X",
        ];

    /// <returns>The paths below the folder that some system rejects, or takes for another one.</returns>
    public static List<string> FindProblems(string folder)
    {
        var paths = Directory.GetFileSystemEntries(folder, "*", SearchOption.AllDirectories);
        var spellings = paths.ToLookup(path => path, StringComparer.OrdinalIgnoreCase);
        return
        [
            .. paths.Where(path => spellings[path].Count() > 1 || InvalidOnWindows().IsMatch(Path.GetFileName(path))),
        ];
    }

    [GeneratedRegex("""^(con|prn|aux|nul|com\d|lpt\d)(\.|$)|[<>:"\\|?*\x00-\x1f]|[. ]$""", RegexOptions.IgnoreCase)]
    private static partial Regex InvalidOnWindows();
}
