using System.Text;
using CsvHelper;

namespace Milena.Connectors.Files;

/// <summary>The first rows of a file, split into cells.</summary>
/// <param name="Width">How many cells the rows of the table have.</param>
/// <param name="Share">The share of rows with that many cells.</param>
/// <param name="QuotesFirstCells">Whether every row begins with a quote.</param>
internal sealed record CsvSample(
    CsvDialect Dialect, IReadOnlyList<string[]> Rows, int Width, double Share, bool QuotesFirstCells)
{
    /// <summary>The start of each row as it is written, with its line in the file.</summary>
    public required IReadOnlyList<Example> Starts { get; init; }

    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>
    /// The line number of a row. For a row beyond the sample, the number of the line after the sample's last row.
    /// </summary>
    public long LineOf(int row)
    {
        if (row < Starts.Count)
        {
            return Starts[row].Line;
        }

        var lastLine = Starts.Count > 0 ? Starts[^1].Line : Dialect.SkippedLines;
        return lastLine + 1;
    }

    /// <summary>How many rows stand before a line. Negative if the line is one of those that are skipped.</summary>
    public int RowsBefore(long line)
    {
        if (line <= Dialect.SkippedLines)
        {
            return (int)(line - Dialect.SkippedLines - 1);
        }

        return Starts.Count(start => start.Line < line);
    }
}

/// <summary>Guesses the separator and the escape character from the start of a file.</summary>
internal static class CsvSniffer
{
    private const int SampleBytes = 64 << 10;
    private const int SampleRows = 200;

    /// <summary>A separator is certain if this share of the rows has the table's number of cells.</summary>
    private const double SureShare = 0.9;

    /// <summary>
    /// The candidates in order of preference. The comma is last, because numbers and text contain it.
    /// </summary>
    private static readonly char[] Separators = ['\t', ';', '|', ','];

    public static CsvSample Find(OpenedFile file, CsvSettings settings, Encoding encoding)
    {
        var splits = ListSplits(file, settings, encoding);
        if (splits is [var given])
        {
            return given;
        }

        // The guess is made even for a stored separator, because it has the warnings.
        var guess = ChooseBestSplit(splits);
        if (guess.Dialect.Separator == file.Layout.Separator)
        {
            return guess;
        }

        return splits.Find(split => split.Dialect.Separator == file.Layout.Separator) ?? guess;
    }

    /// <summary>
    /// Splits the start of a file at the separator that the user or the file names, or else at each candidate.
    /// </summary>
    public static List<CsvSample> ListSplits(OpenedFile file, CsvSettings settings, Encoding encoding)
    {
        var sample = ReadSample(file, encoding, out var isWhole);
        var separator = settings.Separator;
        var skipped = settings.SkippedLines ?? 0;
        if (separator is null && skipped == 0 && FindSeparatorHint(sample) is { } hint)
        {
            separator = hint;
            skipped = 1;
        }

        var hasOnlyCarriageReturns = sample.AsSpan().Contains((byte)'\r') && !sample.AsSpan().Contains((byte)'\n');
        var lineEnd = hasOnlyCarriageReturns ? '\r' : '\n';
        for (var left = skipped; left > 0; left--)
        {
            var end = sample.AsSpan().IndexOf((byte)lineEnd);
            sample = end < 0 ? [] : sample[(end + 1)..];
        }

        var escape = settings.Escape ?? (HasBackslashEscapes(sample, (byte)settings.Quote) ? '\\' : '\0');
        var dialect = new CsvDialect(
            encoding, separator ?? ',', settings.Quote, escape, settings.HasQuotes, HasLineBreaks: true,
            settings.TrimsSpaces, skipped, lineEnd)
        {
            HasStrictQuotes = settings.HasStrictQuotes,
        };
        char[] candidates = separator is { } named ? [named] : Separators;
        return [.. candidates.Select(SplitAt)];

        CsvSample SplitAt(char candidate) => SplitSample(dialect with { Separator = candidate }, sample, isWhole);
    }

    /// <summary>Chooses among the results of <see cref="ListSplits"/> by the widths of their rows alone.</summary>
    public static CsvSample ChooseByWidths(List<CsvSample> splits)
    {
        var candidates = splits.FindAll(split => split.Width > 1);

        // Favor a consistent row width, and give more weight to splits with more columns.
        var best = candidates.MaxBy(split => split.Share * (1 - (1d / split.Width))) ?? splits[^1];

        // The commas may be decimal signs, so prefer another separator that splits consistently. A number has at most
        // one comma, so this applies only if a row has no more commas than that separator yields cells.
        if (best.Dialect.Separator == ',')
        {
            best = candidates.Find(
                split => split.Dialect.Separator != ',' && split.Share >= SureShare && best.Width <= split.Width + 1)
                ?? best;
        }

        return best;
    }

    /// <param name="splits">The sample, split at each of the <see cref="Separators"/>.</param>
    private static CsvSample ChooseBestSplit(List<CsvSample> splits)
    {
        var candidates = splits.FindAll(split => split.Width > 1);
        var best = ChooseByWidths(splits);
        if (best is { Width: > 1, Rows: [[_], ..] })
        {
            // The first row lacks this separator, so it may belong to the cells: lists such as a|b|c, or one column of
            // numbers such as 3,50.
            var semicolonSplit = splits[1];
            if (best.Dialect.Separator == ',' && best.Rows.Skip(1).All(IsOneNumber) && semicolonSplit.Width == 1)
            {
                return semicolonSplit with
                {
                    Warnings =
                    [
                        $"It is read as one column of numbers with commas in them: {CsvConfig.Separator} decides.",
                    ],
                };
            }

            best = candidates.Find(split => split.Share == 1) ?? best;
        }

        var alternative = candidates.Find(split => split != best && split.Share == 1);
        if (alternative is null)
        {
            return best;
        }

        var warning = $"It is split at {DescribeSeparator(best)}, "
            + $"and every row also has {DescribeSeparator(alternative)}: {CsvConfig.Separator} decides.";
        return best with { Warnings = [warning] };

        static bool IsOneNumber(string[] row) =>
            row is [] or [""] || NumberNotation.GetShapes(Encoding.UTF8.GetBytes(string.Join(',', row))) != 0;

        static string DescribeSeparator(CsvSample split) =>
            split.Dialect.Separator == '\t' ? "tabs" : $"'{split.Dialect.Separator}'";
    }

    /// <summary>
    /// The width of the table: the row length that accounts for the most cells. Rows are not simply counted, because
    /// titles may outnumber the rows of data.
    /// </summary>
    private static int GuessTableWidth(IReadOnlyList<string[]> rows)
    {
        var rowsByLength = rows.Where(row => row.Any(cell => cell.Length > 0)).GroupBy(row => row.Length);
        var largestGroup = rowsByLength.MaxBy(group => group.Count() * group.Key);
        return largestGroup?.Key ?? 0;
    }

    private static CsvSample SplitSample(CsvDialect dialect, byte[] sample, bool isWhole)
    {
        var rows = new List<string[]>();
        var starts = new List<Example>();
        var quotesFirstCells = true;
        using var reader = CsvReader.Create(dialect.Translate(new MemoryStream(sample)), dialect.CreateReaderOptions());
        while (rows.Count < SampleRows && reader.Read())
        {
            var row = new string[reader.FieldCount];
            for (var i = 0; i < row.Length; i++)
            {
                row[i] = reader.GetString(i).Trim();
            }

            rows.Add(row);
            starts.Add(Example.Of(reader.RawRecord, reader.LineNumber + dialect.SkippedLines));
            quotesFirstCells &= reader.RawRecord.IsEmpty || reader.RawRecord[0] == dialect.Quote;
        }

        if (!isWhole && rows.Count is > 1 and < SampleRows)
        {
            // The end of the sample may have cut the last row.
            rows.RemoveAt(rows.Count - 1);
        }

        var width = GuessTableWidth(rows);
        var share = rows.Count == 0 ? 0 : (double)rows.Count(row => row.Length == width) / rows.Count;
        return new CsvSample(dialect, rows, width, share, quotesFirstCells) { Starts = starts };
    }

    private static byte[] ReadSample(OpenedFile file, Encoding encoding, out bool isWhole)
    {
        using var text = Charsets.OpenText(file, encoding);
        var sample = new byte[SampleBytes];
        var count = text.ReadAtLeast(sample, sample.Length, throwOnEndOfStream: false);
        isWhole = count < sample.Length;
        return sample[..count];
    }

    /// <summary>The first line of some spreadsheets names the separator: <c>sep=;</c>.</summary>
    private static char? FindSeparatorHint(ReadOnlySpan<byte> text)
    {
        var prefix = "sep="u8;
        if (text.Length < prefix.Length + 2 || !Ascii.EqualsIgnoreCase(text[..prefix.Length], prefix))
        {
            return null;
        }

        var separator = (char)text[prefix.Length];
        var endsLine = text[prefix.Length + 1] is (byte)'\r' or (byte)'\n';
        return char.IsAscii(separator) && endsLine ? separator : null;
    }

    /// <summary>
    /// Whether backslashes escape quotes. If text follows a backslash and a quote, that quote cannot have ended its
    /// cell.
    /// </summary>
    private static bool HasBackslashEscapes(ReadOnlySpan<byte> text, byte quote)
    {
        ReadOnlySpan<byte> escapedQuote = [(byte)'\\', quote];
        while (true)
        {
            var index = text.IndexOf(escapedQuote);
            if (index < 0 || index + escapedQuote.Length >= text.Length)
            {
                return false;
            }

            text = text[(index + escapedQuote.Length)..];
            if (char.IsAsciiLetterOrDigit((char)text[0]) || text[0] == ' ')
            {
                return true;
            }
        }
    }
}
