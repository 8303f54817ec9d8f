using System.Globalization;

namespace Milena.Model;

/// <summary>The names of a log directory's journal files, and of the markers that tie segments to them.</summary>
internal static class JournalNames
{
    /// <summary>It has no dash, so that no topic can give a partition's folder the same name.</summary>
    public const string FilePrefix = "journal.";
    public const string MarkerSuffix = ".journal";

    private const int OffsetDigits = 20;

    public static string[] GetFilePaths(string directory) =>
        [Path.Combine(directory, FilePrefix + "0"), Path.Combine(directory, FilePrefix + "1")];

    /// <summary>Parses <c>BASE_OFFSET.KEY.journal</c>.</summary>
    /// <returns>Null if the file is no marker.</returns>
    public static (long BaseOffset, long Key)? ParseMarker(string path)
    {
        if (!path.EndsWith(MarkerSuffix, StringComparison.Ordinal)
            || Path.GetFileName(path).Split('.') is not [{ Length: OffsetDigits } offsetText, var keyText, _]
            || !long.TryParse(offsetText, NumberStyles.None, CultureInfo.InvariantCulture, out var baseOffset)
            || !long.TryParse(keyText, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var key))
        {
            return null;
        }

        return (baseOffset, key);
    }
}
