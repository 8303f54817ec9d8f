namespace Milena.Connectors.MySql;

/// <summary>How a column is stored in the log.</summary>
/// <param name="Kind">Texts and bytes are both <see cref="ColumnKind.Binary"/> here: only a character set tells them apart.</param>
/// <param name="Size">The bytes of the value, or of its length; for decimals, times and bits as <see cref="Column.Length"/>.</param>
/// <param name="Padded">The bytes of a CHAR or BINARY column, whose padding the log leaves out.</param>
internal sealed record StoredColumn(ColumnKind Kind, int Size = 0, int Scale = 0, int Padded = 0, bool IsCompressed = false)
{
    public bool IsOptional { get; init; }
}

/// <summary>
/// The event that describes a table before its rows. It always has the stored types. With <c>binlog_row_metadata=FULL</c> it also has the names,
/// signs, character sets, labels and the key, as they were when the rows were changed.
/// </summary>
internal sealed class TableMap
{
    private readonly Dictionary<byte, ReadOnlyMemory<byte>> _fields = [];

    /// <param name="reader">Behind <see cref="ReadName"/>.</param>
    public TableMap(TableName name, ByteReader reader)
    {
        var types = reader.Take(reader.Packed()).ToArray();
        var details = new ByteReader(reader.Take(reader.Packed()));
        var optional = reader.Take((types.Length + 7) / 8).ToArray();
        Stored = [.. types.Select((type, i) => ReadColumn(name, type, details) with { IsOptional = (optional[i / 8] & (1 << (i % 8))) != 0 })];
        while (!reader.IsAtEnd)
        {
            _fields[reader.Byte()] = reader.Take(reader.Packed());
        }
    }

    private enum Part : byte
    {
        Signs = 1,
        UsualCollation = 2,
        Collations = 3,
        Names = 4,
        SetLabels = 5,
        EnumLabels = 6,
        Shapes = 7,
        Key = 8,
        KeyWithPrefixes = 9,
        UsualLabelCollation = 10,
        LabelCollations = 11,
    }

    public IReadOnlyList<StoredColumn> Stored { get; }

    public bool HasNames => _fields.ContainsKey((byte)Part.Names);

    public static TableName ReadName(ByteReader reader) => new(reader.Text(reader.Byte() + 1)[..^1], reader.Text(reader.Byte() + 1)[..^1]);

    /// <summary>The table's definition, if <see cref="HasNames"/>. Each part lists only the columns of the types that it concerns.</summary>
    public async Task<TableDefinition> DefineAsync(CharacterSets sets, bool isMariaDb, CancellationToken cancellation)
    {
        var names = Read(Part.Names);
        var shapes = Read(Part.Shapes);
        var signs = Read(Part.Signs).Rest;
        var enums = Read(Part.EnumLabels);
        var labelSets = Read(Part.SetLabels);
        var collations = Collations(Part.UsualCollation, Part.Collations);
        var labelCollations = Collations(Part.UsualLabelCollation, Part.LabelCollations);
        var columns = new List<Column>();
        var numbers = 0;
        foreach (var stored in Stored)
        {
            var column = new Column(names.Text(names.Packed()), stored.Kind, stored.IsOptional) { Length = stored.Size, Scale = stored.Scale };
            switch (stored.Kind)
            {
                case <= ColumnKind.Year:
                    column = column with { IsUnsigned = (signs.Span[numbers / 8] & (0x80 >> (numbers++ % 8))) != 0 };
                    break;
                case ColumnKind.Binary when sets.NameOf(collations()) is var set and not CharacterSets.Binary:
                    column = column with { Kind = ColumnKind.Text, CharacterSet = set };
                    break;
                case ColumnKind.Vector:
                    collations();
                    break;
                case ColumnKind.Geometry:
                    // MariaDB lists a collation for a geometry column too. Skip it.
                    _ = isMariaDb ? collations() : 0;
                    column = shapes.Packed() == 1 ? column with { Kind = ColumnKind.Point } : column;
                    break;
                case ColumnKind.Enum or ColumnKind.Set:
                    var from = stored.Kind == ColumnKind.Enum ? enums : labelSets;
                    var labels = new List<string>();
                    var labelSet = sets.NameOf(labelCollations());
                    for (var count = from.Packed(); labels.Count < count;)
                    {
                        labels.Add(await sets.DecodeAsync(labelSet, from.Take(from.Packed()), cancellation));
                    }

                    column = column with { Labels = labels };
                    break;
            }

            columns.Add(column);
        }

        return new TableDefinition(columns, [.. Numbers(Part.Key).Concat(Numbers(Part.KeyWithPrefixes).Where((_, i) => i % 2 == 0))]);
    }

    private ByteReader Read(Part part) => new(_fields.GetValueOrDefault((byte)part));

    private List<int> Numbers(Part part)
    {
        var reader = Read(part);
        var numbers = new List<int>();
        while (!reader.IsAtEnd)
        {
            numbers.Add((int)reader.Packed());
        }

        return numbers;
    }

    /// <summary>
    /// Gives the collation of one column after the other. The server lists all, or the usual one and then pairs of index and exception.
    /// </summary>
    private Func<int> Collations(Part usual, Part each)
    {
        var all = Read(each);
        var next = 0;
        if (Numbers(usual) is not [var common, .. var rest])
        {
            return () => (int)all.Packed();
        }

        var exceptions = rest.Chunk(2).ToDictionary(pair => pair[0], pair => pair[1]);
        return () => exceptions.GetValueOrDefault(next++, common);
    }

    private static StoredColumn ReadColumn(TableName table, byte type, ByteReader details) => type switch
    {
        1 => new(ColumnKind.TinyInt, 1),
        2 => new(ColumnKind.SmallInt, 2),
        9 => new(ColumnKind.MediumInt, 3),
        3 => new(ColumnKind.Int, 4),
        8 => new(ColumnKind.BigInt, 8),
        4 => new(ColumnKind.Float, details.Byte()),
        5 => new(ColumnKind.Double, details.Byte()),
        246 => new(ColumnKind.Decimal, details.Byte(), details.Byte()),
        13 => new(ColumnKind.Year),
        16 => new(ColumnKind.Bit, details.Byte() + (8 * details.Byte())),
        10 or 14 => new(ColumnKind.Date),
        17 => new(ColumnKind.Timestamp, details.Byte()),
        18 => new(ColumnKind.DateTime, details.Byte()),
        19 => new(ColumnKind.Time, details.Byte()),
        15 or 141 => new(ColumnKind.Binary, details.Little(2) > 255 ? 2 : 1, IsCompressed: type == 141),
        252 or 140 => new(ColumnKind.Binary, details.Byte(), IsCompressed: type == 140),
        254 => ReadFixed(details.Byte(), details.Byte()),
        242 => new(ColumnKind.Vector, details.Byte()),
        245 => new(ColumnKind.Json, details.Byte()),
        20 => ReadArray(details),
        255 => new(ColumnKind.Geometry, details.Byte()),
        7 or 11 or 12 => throw new ConnectException(
            $"{table} stores times in the format from before MySQL 5.6, whose size the log does not tell. ALTER TABLE {table} FORCE converts them."),
        _ => throw new ConnectException($"{table} has a column of the type {type}, which is not supported."),
    };

    /// <summary>The hidden column of MySQL's multi-valued index is stored as JSON. The type of its elements follows, with their details.</summary>
    private static StoredColumn ReadArray(ByteReader details)
    {
        details.Take(details.Byte() switch { 15 => 3, 246 => 2, 17 or 18 or 19 => 1, _ => 0 });
        return new(ColumnKind.Json, 4);
    }

    /// <summary>ENUM, SET and CHAR share one type. The first byte tells them apart, and two of its bits extend the length, inverted.</summary>
    private static StoredColumn ReadFixed(byte type, byte size)
    {
        var bytes = size | (((type & 0x30) ^ 0x30) << 4);
        return type switch
        {
            247 => new(ColumnKind.Enum, size),
            248 => new(ColumnKind.Set, size),
            _ => new(ColumnKind.Binary, bytes > 255 ? 2 : 1, Padded: bytes),
        };
    }
}
