using CsvHelper;

namespace Milena.Connectors.Files;

/// <summary>Checks of single rows, and the messages about them.</summary>
internal static class CsvRows
{
    public static string PrefixWithPosition(OpenedFile file, CsvDialect dialect, CsvReader reader, string sentence) =>
        $"{file.Name}, line {reader.LineNumber + dialect.SkippedLines}: {sentence}";

    public static string DescribeExtraCells(CsvReader reader, int columns)
    {
        var last = FindLastFilledCell(reader);
        var fix = SuggestFixForExtraCells(reader);
        return $"the row has {last + 1} cells, and the table has {columns} columns. {Example.Of(reader.GetSpan(last), 0).Quoted} would be in "
            + $"column {last + 1}. {fix} {CsvConfig.Separator}, {CsvConfig.SkippedLines} and {CsvConfig.Header} decide how the table is read.";
    }

    /// <returns>Null if the row can be read although its quotes are wrong.</returns>
    public static string? FindQuoteProblem(CsvMalformedReason reason)
    {
        if (reason is CsvMalformedReason.LineBreakInQuotes or CsvMalformedReason.UnterminatedQuote)
        {
            return $"a quote is opened and not closed. {CsvConfig.Quote} and {CsvConfig.IgnoresQuotes} decide about quotes.";
        }

        return null;
    }

    /// <summary>
    /// Finds the text of a quoted cell whose inner quotes are not doubled, such as <c>"Pipe 3/4" long"</c>.
    /// </summary>
    /// <param name="raw">The cell as it is written.</param>
    /// <param name="text">The text between the outer quotes.</param>
    public static bool HasLoneQuote(ReadOnlySpan<byte> raw, char quote, out ReadOnlySpan<byte> text)
    {
        raw = raw.Trim(" \t"u8);
        var isQuoted = raw.Length > 2 && raw[0] == quote && raw[^1] == quote;
        text = isQuoted ? raw[1..^1] : [];
        var quoteCount = text.Count((byte)quote);
        return quoteCount > 0 && quoteCount != 2 * text.Count([(byte)quote, (byte)quote]);
    }

    /// <returns>The index of the last cell that is not empty; -1 for none.</returns>
    public static int FindLastFilledCell(CsvReader reader)
    {
        var last = reader.FieldCount - 1;
        while (last >= 0 && reader.IsEmpty(last))
        {
            last--;
        }

        return last;
    }

    private static string SuggestFixForExtraCells(CsvReader reader)
    {
        if (HasTextSplitWithin(reader, '\''))
        {
            return $"Texts seem to stand in single quotes: set {CsvConfig.Quote} to 39.";
        }

        if (HasTextSplitWithin(reader, '"'))
        {
            return $"A text in quotes is split: {CsvConfig.IgnoresQuotes} and {CsvConfig.Quote} decide about quotes.";
        }

        return "Put quotes around texts and numbers that contain the separator, or give every column a name.";
    }

    /// <summary>
    /// Whether a text in the given quotes was split at a separator: one cell opens the quote, and a later cell closes
    /// it.
    /// </summary>
    private static bool HasTextSplitWithin(CsvReader reader, char quote)
    {
        var isOpen = false;
        for (var i = 0; i < reader.FieldCount; i++)
        {
            var cell = reader.GetSpan(i);
            var closes = cell.EndsWith((byte)quote);
            if (isOpen && closes)
            {
                return true;
            }

            isOpen |= !closes && cell.StartsWith((byte)quote);
        }

        return false;
    }
}
