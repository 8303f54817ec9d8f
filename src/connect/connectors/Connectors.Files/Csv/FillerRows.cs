using System.Buffers;
using CsvHelper;

namespace Milena.Connectors.Files;

/// <summary>Recognizes the rows within a table that are not records: repeated headers, and lines of dashes.</summary>
/// <param name="Header">The header as it is written; empty for none.</param>
/// <param name="FirstRow">The index of the row below the header.</param>
/// <param name="Width">How many columns the table has.</param>
internal sealed record FillerRows(byte[] Header, long FirstRow, int Width)
{
    private static readonly SearchValues<byte> DashLineCharacters = SearchValues.Create("-=+:| \t,;"u8);

    /// <summary>
    /// Whether the row repeats the header, with or without a byte order mark, as happens in concatenated files.
    /// </summary>
    public bool IsHeader(CsvReader reader)
    {
        var row = reader.RawRecord;
        var byteOrderMark = "\uFEFF"u8;
        if (row.StartsWith(byteOrderMark))
        {
            row = row[byteOrderMark.Length..];
        }

        return Header.Length > 0 && row.SequenceEqual(Header);
    }

    /// <summary>
    /// Whether the row is a decorative line of dashes. Such a line stands directly below the header or has no
    /// separators. In other rows, dashes may stand for missing values.
    /// </summary>
    /// <param name="row">The index of the reader's row.</param>
    public bool IsDashLine(CsvReader reader, long row)
    {
        var isBelowHeader = row == FirstRow && Header.Length > 0;
        var lacksSeparators = reader.FieldCount == 1 && Width > 1;
        if (!isBelowHeader && !lacksSeparators)
        {
            return false;
        }

        var text = reader.RawRecord;
        var hasDashes = text.IndexOf("---"u8) >= 0 || text.IndexOf("==="u8) >= 0;
        return hasDashes && !text.ContainsAnyExcept(DashLineCharacters);
    }
}
