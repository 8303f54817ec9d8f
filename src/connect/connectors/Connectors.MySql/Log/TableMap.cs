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
        var columns = new StoredColumn[types.Length];
        for (var i = 0; i < types.Length; i++)
        {
            var isOptional = (optional[i / 8] & (1 << (i % 8))) != 0;
            columns[i] = ReadColumn(name, (WireType)types[i], details) with { IsOptional = isOptional };
        }

        Stored = columns;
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

    /// <summary>The codes of column types in MySQL's protocol. The compressed types are MariaDB's.</summary>
    private enum WireType : byte
    {
        Tiny = 1,
        Short = 2,
        Long = 3,
        Float = 4,
        Double = 5,
        Timestamp = 7,
        LongLong = 8,
        Int24 = 9,
        Date = 10,
        Time = 11,
        DateTime = 12,
        Year = 13,
        NewDate = 14,
        Varchar = 15,
        Bit = 16,
        Timestamp2 = 17,
        DateTime2 = 18,
        Time2 = 19,
        TypedArray = 20,
        CompressedBlob = 140,
        CompressedVarchar = 141,
        Vector = 242,
        Json = 245,
        NewDecimal = 246,
        Enum = 247,
        Set = 248,
        Blob = 252,
        String = 254,
        Geometry = 255,
    }

    public IReadOnlyList<StoredColumn> Stored { get; }

    public bool HasNames => _fields.ContainsKey((byte)Part.Names);

    public static TableName ReadName(ByteReader reader)
    {
        // Each name follows its length, and ends with a zero byte.
        var database = reader.Text(reader.Byte() + 1)[..^1];
        var table = reader.Text(reader.Byte() + 1)[..^1];
        return new TableName(database, table);
    }

    /// <summary>The table's definition, if <see cref="HasNames"/>. Each part lists only the columns of the types that it concerns.</summary>
    public async Task<TableDefinition> DefineAsync(CharacterSets sets, bool isMariaDb, CancellationToken cancellation)
    {
        var names = Read(Part.Names);
        var shapes = Read(Part.Shapes);
        var signs = Read(Part.Signs).Rest;
        var enums = Read(Part.EnumLabels);
        var labelSets = Read(Part.SetLabels);
        var nextCollation = Collations(Part.UsualCollation, Part.Collations);
        var nextLabelCollation = Collations(Part.UsualLabelCollation, Part.LabelCollations);
        var columns = new List<Column>();
        var numericIndex = 0;
        foreach (var stored in Stored)
        {
            var column = new Column(names.Text(names.Packed()), stored.Kind, stored.IsOptional) { Length = stored.Size, Scale = stored.Scale };
            switch (stored.Kind)
            {
                case <= ColumnKind.Year:
                    var isUnsigned = (signs.Span[numericIndex / 8] & (0x80 >> (numericIndex % 8))) != 0;
                    column = column with { IsUnsigned = isUnsigned };
                    numericIndex++;
                    break;
                case ColumnKind.Binary:
                    var characterSet = sets.NameOf(nextCollation());
                    if (characterSet != CharacterSets.Binary)
                    {
                        column = column with { Kind = ColumnKind.Text, CharacterSet = characterSet };
                    }

                    break;
                case ColumnKind.Vector:
                    nextCollation();
                    break;
                case ColumnKind.Geometry:
                    // MariaDB lists a collation for a geometry column too. Skip it.
                    if (isMariaDb)
                    {
                        nextCollation();
                    }

                    const int PointShape = 1;
                    if (shapes.Packed() == PointShape)
                    {
                        column = column with { Kind = ColumnKind.Point };
                    }

                    break;
                case ColumnKind.Enum or ColumnKind.Set:
                    var labelReader = stored.Kind == ColumnKind.Enum ? enums : labelSets;
                    var labelCharacterSet = sets.NameOf(nextLabelCollation());
                    var labels = await ReadLabelsAsync(labelReader, sets, labelCharacterSet, cancellation);
                    column = column with { Labels = labels };
                    break;
            }

            columns.Add(column);
        }

        // A key with prefixes is listed as pairs of column index and prefix length.
        var key = Numbers(Part.Key);
        key.AddRange(Numbers(Part.KeyWithPrefixes).Where((_, i) => i % 2 == 0));
        return new TableDefinition(columns, key);
    }

    private static async Task<List<string>> ReadLabelsAsync(
        ByteReader reader, CharacterSets sets, string characterSet, CancellationToken cancellation)
    {
        var count = reader.Packed();
        var labels = new List<string>();
        while (labels.Count < count)
        {
            labels.Add(await sets.DecodeAsync(characterSet, reader.Take(reader.Packed()), cancellation));
        }

        return labels;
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
    private Func<int> Collations(Part defaultPart, Part perColumnPart)
    {
        var all = Read(perColumnPart);
        var next = 0;
        if (Numbers(defaultPart) is not [var common, .. var rest])
        {
            return () => (int)all.Packed();
        }

        var exceptions = rest.Chunk(2).ToDictionary(pair => pair[0], pair => pair[1]);
        return () => exceptions.GetValueOrDefault(next++, common);
    }

    private static StoredColumn ReadColumn(TableName table, WireType type, ByteReader details) => type switch
    {
        WireType.Tiny => new(ColumnKind.TinyInt, 1),
        WireType.Short => new(ColumnKind.SmallInt, 2),
        WireType.Int24 => new(ColumnKind.MediumInt, 3),
        WireType.Long => new(ColumnKind.Int, 4),
        WireType.LongLong => new(ColumnKind.BigInt, 8),
        WireType.Float => new(ColumnKind.Float, details.Byte()),
        WireType.Double => new(ColumnKind.Double, details.Byte()),
        WireType.NewDecimal => new(ColumnKind.Decimal, Size: details.Byte(), Scale: details.Byte()),
        WireType.Year => new(ColumnKind.Year),
        WireType.Bit => new(ColumnKind.Bit, details.Byte() + (8 * details.Byte())),
        WireType.Date or WireType.NewDate => new(ColumnKind.Date),
        WireType.Timestamp2 => new(ColumnKind.Timestamp, details.Byte()),
        WireType.DateTime2 => new(ColumnKind.DateTime, details.Byte()),
        WireType.Time2 => new(ColumnKind.Time, details.Byte()),
        WireType.Varchar => new(ColumnKind.Binary, GetLengthBytes(details.Little(2))),
        WireType.CompressedVarchar => new(ColumnKind.Binary, GetLengthBytes(details.Little(2)), IsCompressed: true),
        WireType.Blob => new(ColumnKind.Binary, details.Byte()),
        WireType.CompressedBlob => new(ColumnKind.Binary, details.Byte(), IsCompressed: true),
        WireType.String => ReadFixed(type: details.Byte(), size: details.Byte()),
        WireType.Vector => new(ColumnKind.Vector, details.Byte()),
        WireType.Json => new(ColumnKind.Json, details.Byte()),
        WireType.TypedArray => ReadArray(details),
        WireType.Geometry => new(ColumnKind.Geometry, details.Byte()),
        WireType.Timestamp or WireType.Time or WireType.DateTime => throw new ConnectException(
            $"{table} stores times in the format from before MySQL 5.6, whose size the log does not tell. ALTER TABLE {table} FORCE converts them."),
        _ => throw new ConnectException($"{table} has a column of the type {(byte)type}, which is not supported."),
    };

    private static int GetLengthBytes(long maxLength) => maxLength > byte.MaxValue ? 2 : 1;

    /// <summary>The hidden column of MySQL's multi-valued index is stored as JSON. The type of its elements follows, with their details.</summary>
    private static StoredColumn ReadArray(ByteReader details)
    {
        var elementDetailBytes = (WireType)details.Byte() switch
        {
            WireType.Varchar => 3,
            WireType.NewDecimal => 2,
            WireType.Timestamp2 or WireType.DateTime2 or WireType.Time2 => 1,
            _ => 0,
        };
        details.Take(elementDetailBytes);
        return new(ColumnKind.Json, 4);
    }

    /// <summary>ENUM, SET and CHAR share one type. The first byte tells them apart, and two of its bits extend the length, inverted.</summary>
    private static StoredColumn ReadFixed(byte type, byte size)
    {
        var bytes = size | (((type & 0x30) ^ 0x30) << 4);
        return (WireType)type switch
        {
            WireType.Enum => new(ColumnKind.Enum, size),
            WireType.Set => new(ColumnKind.Set, size),
            _ => new(ColumnKind.Binary, GetLengthBytes(bytes), Padded: bytes),
        };
    }
}
