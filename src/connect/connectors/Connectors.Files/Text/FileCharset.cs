using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Chooses the character set of a file: the user's, or the one in its offset, or else a guess.</summary>
internal static class FileCharset
{
    /// <param name="given">The value of <paramref name="setting"/>; null if it is not set.</param>
    /// <param name="notices">What the user must know about the character set: one notice, or none.</param>
    /// <exception cref="DataException">The file is not a text file, or no character set fits it.</exception>
    public static Encoding Resolve(
        OpenedFile file,
        Encoding? given,
        string setting,
        out IReadOnlyList<string> notices,
        CancellationToken cancellation)
    {
        var stored = file.Layout.Charset;
        var encoding = Charsets.ResolveEncoding(file, given ?? stored, setting, out notices, cancellation);
        if (given is not null)
        {
            return encoding;
        }

        if (stored is not (null or UnicodeEncoding or UTF32Encoding) && notices.Count == 0)
        {
            notices = [$"It is read as {stored.WebName}, like its first records: {setting} decides."];
        }

        file.Layout = file.Layout with { Charset = encoding is UTF8Encoding ? null : encoding };
        return encoding;
    }

    /// <summary>
    /// Chooses the character set of a JSON or text file, and puts the notice about it into the status at once.
    /// </summary>
    public static Encoding ResolveAndReport(
        OpenedFile file,
        Encoding? given,
        FileNotes notes,
        out IReadOnlyList<string> notices,
        CancellationToken cancellation)
    {
        var encoding = Resolve(file, given, SpoolConfig.Charset, out notices, cancellation);
        notes.Report(file.Name, notices.SingleOrDefault());
        return encoding;
    }
}
