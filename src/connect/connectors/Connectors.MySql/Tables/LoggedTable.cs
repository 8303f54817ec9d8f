using System.Globalization;

namespace Milena.Connectors.MySql;

/// <summary>Reads the rows of one table from the log.</summary>
/// <param name="columns">
/// The definition of each column in <paramref name="stored"/>, except for the server's hidden columns at the end.
/// </param>
internal sealed class LoggedTable(
    TableName name,
    CapturedTable captured,
    IReadOnlyList<StoredColumn> stored,
    IReadOnlyList<Column> columns,
    CharacterSets sets)
{
    public TableName Name => name;

    public CapturedTable Captured => captured;

    public int ColumnCount => stored.Count;

    /// <summary>Reads a full row image: a null bitmap, followed by the non-null values.</summary>
    public async ValueTask<string?[]> ReadAsync(ByteReader reader, CancellationToken cancellation)
    {
        var nulls = reader.ReadBytes((ColumnCount + 7) / 8);
        var values = new string?[ColumnCount];
        for (var i = 0; i < ColumnCount; i++)
        {
            var isNull = (nulls.Span[i / 8] & (1 << (i % 8))) != 0;
            if (isNull)
            {
                continue;
            }

            var isHidden = i >= columns.Count;
            var column = isHidden ? CreateHiddenColumn(stored[i]) : columns[i];
            if (column.Kind < ColumnKind.Binary)
            {
                values[i] = ReadFixedSizeValue(reader, stored[i].Size, column);
                continue;
            }

            var bytes = reader.ReadBytes(reader.ReadLittleEndian(stored[i].Size));
            if (!isHidden)
            {
                values[i] = await DecodeAsync(bytes, stored[i], column, cancellation);
            }
        }

        return values;
    }

    private static Column CreateHiddenColumn(StoredColumn storedColumn) =>
        new("", storedColumn.Kind, IsOptional: true) { Scale = storedColumn.Scale };

    private string ReadFixedSizeValue(ByteReader reader, int size, Column column) => column.Kind switch
    {
        <= ColumnKind.BigInt when column.IsUnsigned =>
            ((ulong)reader.ReadLittleEndian(size)).ToString(CultureInfo.InvariantCulture),
        <= ColumnKind.BigInt => reader.ReadSigned(size).ToString(CultureInfo.InvariantCulture),
        ColumnKind.Float =>
            ((double)BitConverter.ToSingle(reader.ReadBytes(size).Span)).ToString("R", CultureInfo.InvariantCulture),
        ColumnKind.Double =>
            BitConverter.ToDouble(reader.ReadBytes(size).Span).ToString("R", CultureInfo.InvariantCulture),
        ColumnKind.Decimal => StoredValues.ReadDecimal(reader, size, column.Scale),
        ColumnKind.Year => FormatYear(reader.ReadByte()),
        ColumnKind.Bit => Convert.ToHexString(reader.ReadBytes((size + 7) / 8).Span),
        ColumnKind.Date => StoredValues.FormatDate(reader.ReadLittleEndian(3)),
        ColumnKind.Time => StoredValues.ReadTime(reader, size),
        ColumnKind.DateTime => StoredValues.ReadDateTime(reader, size),
        ColumnKind.Timestamp => StoredValues.ReadTimestamp(reader, size),
        ColumnKind.Enum => FormatEnum(column, reader.ReadLittleEndian(size)),
        _ => FormatSet(column, reader.ReadLittleEndian(size)),
    };

    private async ValueTask<string> DecodeAsync(
        ReadOnlyMemory<byte> bytes, StoredColumn storedColumn, Column column, CancellationToken cancellation)
    {
        if (storedColumn.IsCompressed)
        {
            bytes = LogEvent.Inflate(bytes, isColumn: true);
        }

        return column.Kind switch
        {
            ColumnKind.Text => await sets.DecodeAsync(column.CharacterSet, bytes, cancellation),
            ColumnKind.Json => BinaryJson.ToText(bytes),
            ColumnKind.Uuid => new Guid(RestorePadding(), bigEndian: true).ToString(),
            ColumnKind.Inet4 => string.Join('.', RestorePadding()),
            ColumnKind.Inet6 => await sets.DecodeInet6Async(RestorePadding(), cancellation),
            _ => Convert.ToHexString(bytes.Span).PadRight(2 * storedColumn.Padded, '0'),
        };

        byte[] RestorePadding() => [.. bytes.Span, .. new byte[storedColumn.Padded - bytes.Length]];
    }

    private static string FormatYear(byte year) => year == 0 ? "0" : $"{1900 + year}";

    /// <summary>The server stores the number 0 for an invalid value.</summary>
    private string FormatEnum(Column column, long number) => number == 0 ? "" : GetLabel(column, (int)number - 1);

    /// <summary>The server writes no comma after an empty label that comes first.</summary>
    private string FormatSet(Column column, long bits)
    {
        var setBits = Enumerable.Range(0, 64).Where(bit => ((bits >> bit) & 1) != 0);
        var labels = setBits.Select(bit => GetLabel(column, bit));
        return string.Join(',', labels.SkipWhile(label => label == ""));
    }

    private string GetLabel(Column column, int index)
    {
        var label = column.Labels.ElementAtOrDefault(index);
        if (label is null || (column.HasAmbiguousLabels && label.Contains('?', StringComparison.Ordinal)))
        {
            throw new MissedChangesException(
                $"the server's catalog does not show label {index + 1} of {name}.{column.Name} for certain. {TableHistory.FullMetadataAdvice}");
        }

        return label;
    }
}
