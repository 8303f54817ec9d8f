using System.Globalization;

namespace Milena.Connectors.MySql;

/// <summary>Reads the rows of one table from the log.</summary>
/// <param name="columns">One for each of <paramref name="stored"/>, without those at the end that the server has added for itself.</param>
internal sealed class LoggedTable(
    TableName name, CapturedTable captured, IReadOnlyList<StoredColumn> stored, IReadOnlyList<Column> columns, CharacterSets sets)
{
    public TableName Name => name;

    public CapturedTable Captured => captured;

    public int Width => stored.Count;

    /// <summary>A row with all columns: a bit for each that is null, and then the other values.</summary>
    public async ValueTask<string?[]> ReadAsync(ByteReader reader, CancellationToken cancellation)
    {
        var nulls = reader.Take((Width + 7) / 8);
        var values = new string?[Width];
        for (var i = 0; i < Width; i++)
        {
            if ((nulls.Span[i / 8] & (1 << (i % 8))) == 0)
            {
                var column = i < columns.Count ? columns[i] : new Column("", stored[i].Kind, IsOptional: true) { Scale = stored[i].Scale };
                if (column.Kind < ColumnKind.Binary)
                {
                    values[i] = Read(reader, stored[i].Size, column);
                }
                else
                {
                    var bytes = reader.Take(reader.Little(stored[i].Size));
                    values[i] = i < columns.Count ? await DecodeAsync(bytes, stored[i], column, cancellation) : null;
                }
            }
        }

        return values;
    }

    private string Read(ByteReader reader, int size, Column column) => column.Kind switch
    {
        <= ColumnKind.BigInt when column.IsUnsigned => ((ulong)reader.Little(size)).ToString(CultureInfo.InvariantCulture),
        <= ColumnKind.BigInt => reader.Signed(size).ToString(CultureInfo.InvariantCulture),
        ColumnKind.Float => ((double)BitConverter.ToSingle(reader.Take(size).Span)).ToString("R", CultureInfo.InvariantCulture),
        ColumnKind.Double => BitConverter.ToDouble(reader.Take(size).Span).ToString("R", CultureInfo.InvariantCulture),
        ColumnKind.Decimal => StoredValues.Decimal(reader, size, column.Scale),
        ColumnKind.Year => reader.Byte() is var year and not 0 ? $"{1900 + year}" : "0",
        ColumnKind.Bit => Convert.ToHexString(reader.Take((size + 7) / 8).Span),
        ColumnKind.Date => StoredValues.Date(reader.Little(3)),
        ColumnKind.Time => StoredValues.Time(reader, size),
        ColumnKind.DateTime => StoredValues.DateAndTime(reader, size),
        ColumnKind.Timestamp => StoredValues.Timestamp(reader, size),
        // The number 0 is what the server stores for an invalid value.
        ColumnKind.Enum => reader.Little(size) is var number and not 0 ? LabelOf(column, (int)number - 1) : "",
        _ => LabelsOf(column, reader.Little(size)),
    };

    private async ValueTask<string> DecodeAsync(ReadOnlyMemory<byte> bytes, StoredColumn form, Column column, CancellationToken cancellation)
    {
        bytes = form.IsCompressed ? LogEvent.Inflate(bytes, isColumn: true) : bytes;
        return column.Kind switch
        {
            ColumnKind.Text => await sets.DecodeAsync(column.CharacterSet, bytes, cancellation),
            ColumnKind.Json => BinaryJson.ToText(bytes),
            ColumnKind.Uuid => new Guid(Padded(), bigEndian: true).ToString(),
            ColumnKind.Inet4 => string.Join('.', Padded()),
            ColumnKind.Inet6 => await sets.DecodeInet6Async(Padded(), cancellation),
            _ => Convert.ToHexString(bytes.Span).PadRight(2 * form.Padded, '0'),
        };

        byte[] Padded() => [.. bytes.Span, .. new byte[form.Padded - bytes.Length]];
    }

    /// <summary>The server writes no comma after an empty label that comes first.</summary>
    private string LabelsOf(Column column, long bits) => string.Join(
        ',', Enumerable.Range(0, 64).Where(bit => ((bits >> bit) & 1) != 0).Select(bit => LabelOf(column, bit)).SkipWhile(label => label == ""));

    private string LabelOf(Column column, int index)
    {
        if (column.Labels.ElementAtOrDefault(index) is not { } label || (column.HasAmbiguousLabels && label.Contains('?', StringComparison.Ordinal)))
        {
            throw new MissedChangesException(
                $"the server's catalog does not show label {index + 1} of {name}.{column.Name} for certain. {TableHistory.Advice}");
        }

        return label;
    }
}
