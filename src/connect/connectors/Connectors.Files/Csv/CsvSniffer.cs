using System.Text;
using CsvHelper;

namespace Milena.Connectors.Files;

/// <summary>Finds out from the start of a file how it is split into cells.</summary>
internal static class CsvSniffer
{
    private const int SampleBytes = 64 << 10;
    private const int SampleRows = 200;

    /// <summary>The share of rows with as many cells as most that makes a separator sure.</summary>
    private const double SureShare = 0.9;

    /// <summary>The comma stands last, because it is also found in numbers and sentences.</summary>
    private static readonly char[] Separators = ['\t', ';', '|', ','];

    /// <param name="rows">The first ones of the file.</param>
    public static CsvDialect Find(OpenedFile file, CsvSettings settings, Encoding encoding, out IReadOnlyList<string[]> rows)
    {
        var sample = ReadStart(file, encoding, out var isWhole);
        var separator = settings.Separator;
        var skipped = settings.SkippedLines ?? 0;
        if (separator is null && skipped == 0 && HintOf(sample) is { } hint)
        {
            (separator, skipped) = (hint, 1);
        }

        for (var left = skipped; left > 0; left--)
        {
            var end = sample.AsSpan().IndexOf((byte)'\n');
            sample = end < 0 ? [] : sample[(end + 1)..];
        }

        var dialect = new CsvDialect(encoding, separator ?? ',', settings.Quote, settings.Escape ?? (HasBackslashes(sample, (byte)settings.Quote) ? '\\' : '\0'), settings.HasQuotes, HasLineBreaks: true, settings.TrimsSpaces, skipped);
        var (best, bestScore) = (Split(dialect, sample, isWhole), 0d);
        if (separator is null)
        {
            var found = Separators.Select(one => Split(dialect with { Separator = one }, sample, isWhole)).Where(split => split.Width > 1).ToList();
            foreach (var split in found)
            {
                var score = split.Share * (1 - (1d / split.Width));
                (best, bestScore) = score > bestScore ? (split, score) : (best, bestScore);
            }

            // Commas within numbers: one in each cell at most.
            if (best.Dialect.Separator == ',' && found.FirstOrDefault(split => split.Dialect.Separator != ',' && split.Share >= SureShare && best.Width <= split.Width + 1) is { } other)
            {
                best = other;
            }
        }

        rows = best.Rows;
        return best.Dialect;
    }

    /// <summary>How many cells the rows of the table have: those that hold the most cells together. There may be more lines above a table than in it.</summary>
    public static int WidthOf(IReadOnlyList<string[]> rows) =>
        rows.Where(row => row.Any(cell => cell.Length > 0)).GroupBy(row => row.Length).MaxBy(group => group.Count() * group.Key)?.Key ?? 0;

    private static SplitSample Split(CsvDialect dialect, byte[] sample, bool isWhole)
    {
        var rows = new List<string[]>();
        var text = dialect.Escape == '\0' ? new MemoryStream(sample) : (Stream)new BackslashStream(new MemoryStream(sample), (byte)dialect.Escape, (byte)dialect.Quote);
        using var reader = CsvReader.Create(text, dialect.Options());
        while (rows.Count < SampleRows && reader.Read())
        {
            var row = new string[reader.FieldCount];
            for (var i = 0; i < row.Length; i++)
            {
                row[i] = reader.GetString(i).Trim();
            }

            rows.Add(row);
        }

        if (!isWhole && rows.Count is > 1 and < SampleRows)
        {
            // The sample ends somewhere in it.
            rows.RemoveAt(rows.Count - 1);
        }

        var width = WidthOf(rows);
        return new SplitSample(dialect, rows, width, rows.Count == 0 ? 0 : (double)rows.Count(row => row.Length == width) / rows.Count);
    }

    private static byte[] ReadStart(OpenedFile file, Encoding encoding, out bool isWhole)
    {
        using var text = Charsets.OpenText(file, encoding);
        var sample = new byte[SampleBytes];
        var count = text.ReadAtLeast(sample, sample.Length, throwOnEndOfStream: false);
        isWhole = count < sample.Length;
        return sample[..count];
    }

    /// <summary>The first line of some spreadsheets names the separator: <c>sep=;</c>.</summary>
    private static char? HintOf(ReadOnlySpan<byte> text) =>
        text.Length > 5 && Ascii.EqualsIgnoreCase(text[..4], "sep="u8) && text[4] < 128 && text[5] is (byte)'\r' or (byte)'\n' ? (char)text[4] : null;

    /// <summary>A quote behind a backslash ends its cell, unless the cell goes on: then the backslash belongs to the quote.</summary>
    private static bool HasBackslashes(ReadOnlySpan<byte> text, byte quote)
    {
        while (text.IndexOf([(byte)'\\', quote]) is var at and >= 0 && at + 2 < text.Length)
        {
            if (char.IsAsciiLetterOrDigit((char)text[at + 2]) || text[at + 2] == ' ')
            {
                return true;
            }

            text = text[(at + 2)..];
        }

        return false;
    }

    private sealed record SplitSample(CsvDialect Dialect, IReadOnlyList<string[]> Rows, int Width, double Share);
}
