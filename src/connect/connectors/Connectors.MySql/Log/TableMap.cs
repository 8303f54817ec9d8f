namespace Milena.Connectors.MySql;

/// <summary>How a column is stored in the log.</summary>
/// <param name="Kind">
/// String and binary columns are both <see cref="ColumnKind.Binary"/> here, because only the character set
/// distinguishes them.
/// </param>
/// <param name="Size">
/// The size in bytes of a fixed-length value, or of a variable-length value's length prefix. For decimals, times and
/// bits, the same as <see cref="Column.Length"/>.
/// </param>
/// <param name="Padded">The full size in bytes of a CHAR or BINARY column. The binlog omits the padding.</param>
internal sealed record StoredColumn(
    ColumnKind Kind, int Size = 0, int Scale = 0, int Padded = 0, bool IsCompressed = false)
{
    public bool IsOptional { get; init; }
}

/// <summary>
/// The event that describes a table before its rows. It always has the stored types. With
/// <c>binlog_row_metadata=FULL</c> it also has the names, signs, character sets, labels and the key, as they were when
/// the rows were changed.
/// </summary>
internal sealed class TableMap
{
    private readonly Dictionary<byte, ReadOnlyMemory<byte>> _fields = [];

    /// <param name="reader">The event body, positioned after the part that <see cref="ReadName"/> reads.</param>
    public TableMap(TableName name, ByteReader reader)
    {
        var types = reader.ReadBytes(reader.ReadPackedInt()).ToArray();
        var details = new ByteReader(reader.ReadBytes(reader.ReadPackedInt()));
        var nullableBitmap = reader.ReadBytes((types.Length + 7) / 8).ToArray();
        var columns = new StoredColumn[types.Length];
        for (var i = 0; i < types.Length; i++)
        {
            var isOptional = (nullableBitmap[i / 8] & (1 << (i % 8))) != 0;
            columns[i] = ReadColumn(name, (WireType)types[i], details) with { IsOptional = isOptional };
        }

        StoredColumns = columns;
        while (!reader.IsAtEnd)
        {
            _fields[reader.ReadByte()] = reader.ReadBytes(reader.ReadPackedInt());
        }
    }

    /// <summary>The type codes of the event's optional metadata fields.</summary>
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

    public IReadOnlyList<StoredColumn> StoredColumns { get; }

    public bool HasNames => _fields.ContainsKey((byte)Part.Names);

    /// <summary>Requires <see cref="HasNames"/>.</summary>
    public string ReadFirstColumnName()
    {
        var names = OpenPart(Part.Names);
        return names.ReadString((int)names.ReadPackedInt());
    }

    public static TableName ReadName(ByteReader reader)
    {
        // Each name follows its length, and ends with a zero byte.
        var database = reader.ReadString(reader.ReadByte() + 1)[..^1];
        var table = reader.ReadString(reader.ReadByte() + 1)[..^1];
        return new TableName(database, table);
    }

    /// <summary>
    /// Builds the table's definition from the optional metadata; requires <see cref="HasNames"/>. Each metadata field
    /// has entries only for the columns to whose type it applies.
    /// </summary>
    public async Task<TableDefinition> BuildDefinitionAsync(
        CharacterSets sets, bool isMariaDb, CancellationToken cancellation)
    {
        var names = OpenPart(Part.Names);
        var shapes = OpenPart(Part.Shapes);
        var signs = OpenPart(Part.Signs).Remaining;
        var enums = OpenPart(Part.EnumLabels);
        var labelSets = OpenPart(Part.SetLabels);
        var nextCollation = CreateCollationReader(Part.UsualCollation, Part.Collations);
        var nextLabelCollation = CreateCollationReader(Part.UsualLabelCollation, Part.LabelCollations);
        var columns = new List<Column>();
        var numericIndex = 0;
        foreach (var stored in StoredColumns)
        {
            var column = new Column(names.ReadString(names.ReadPackedInt()), stored.Kind, stored.IsOptional)
            {
                Length = stored.Size,
                Scale = stored.Scale,
            };
            switch (stored.Kind)
            {
                case <= ColumnKind.Year:
                    var isUnsigned = (signs.Span[numericIndex / 8] & (0x80 >> (numericIndex % 8))) != 0;
                    column = column with { IsUnsigned = isUnsigned };
                    numericIndex++;
                    break;
                case ColumnKind.Binary:
                    var characterSet = sets.GetCharacterSet(nextCollation());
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
                    if (shapes.ReadPackedInt() == PointShape)
                    {
                        column = column with { Kind = ColumnKind.Point };
                    }

                    break;
                case ColumnKind.Enum or ColumnKind.Set:
                    var labelReader = stored.Kind == ColumnKind.Enum ? enums : labelSets;
                    var labelCharacterSet = sets.GetCharacterSet(nextLabelCollation());
                    var labels = await ReadLabelsAsync(labelReader, sets, labelCharacterSet, cancellation);
                    column = column with { Labels = labels };
                    break;
            }

            columns.Add(column);
        }

        // A key with prefixes is listed as pairs of column index and prefix length.
        var key = ReadNumbers(Part.Key);
        key.AddRange(ReadNumbers(Part.KeyWithPrefixes).Where((_, i) => i % 2 == 0));
        return new TableDefinition(columns, key);
    }

    private static async Task<List<string>> ReadLabelsAsync(
        ByteReader reader, CharacterSets sets, string characterSet, CancellationToken cancellation)
    {
        var count = reader.ReadPackedInt();
        var labels = new List<string>();
        while (labels.Count < count)
        {
            labels.Add(await sets.DecodeAsync(characterSet, reader.ReadBytes(reader.ReadPackedInt()), cancellation));
        }

        return labels;
    }

    private ByteReader OpenPart(Part part) => new(_fields.GetValueOrDefault((byte)part));

    private List<int> ReadNumbers(Part part)
    {
        var reader = OpenPart(part);
        var numbers = new List<int>();
        while (!reader.IsAtEnd)
        {
            numbers.Add((int)reader.ReadPackedInt());
        }

        return numbers;
    }

    /// <summary>
    /// Creates a function that returns the next column's collation on each call. The server either lists a collation
    /// for every column, or lists a default followed by (column index, collation) pairs for the exceptions.
    /// </summary>
    private Func<int> CreateCollationReader(Part defaultPart, Part perColumnPart)
    {
        var perColumn = OpenPart(perColumnPart);
        var next = 0;
        if (ReadNumbers(defaultPart) is not [var defaultCollation, .. var exceptionPairs])
        {
            return () => (int)perColumn.ReadPackedInt();
        }

        var exceptions = exceptionPairs.Chunk(2).ToDictionary(pair => pair[0], pair => pair[1]);
        return () => exceptions.GetValueOrDefault(next++, defaultCollation);
    }

    private static StoredColumn ReadColumn(TableName table, WireType type, ByteReader details) => type switch
    {
        WireType.Tiny => new(ColumnKind.TinyInt, 1),
        WireType.Short => new(ColumnKind.SmallInt, 2),
        WireType.Int24 => new(ColumnKind.MediumInt, 3),
        WireType.Long => new(ColumnKind.Int, 4),
        WireType.LongLong => new(ColumnKind.BigInt, 8),
        WireType.Float => new(ColumnKind.Float, details.ReadByte()),
        WireType.Double => new(ColumnKind.Double, details.ReadByte()),
        WireType.NewDecimal => new(ColumnKind.Decimal, Size: details.ReadByte(), Scale: details.ReadByte()),
        WireType.Year => new(ColumnKind.Year),
        WireType.Bit => new(ColumnKind.Bit, details.ReadByte() + (8 * details.ReadByte())),
        WireType.Date or WireType.NewDate => new(ColumnKind.Date),
        WireType.Timestamp2 => new(ColumnKind.Timestamp, details.ReadByte()),
        WireType.DateTime2 => new(ColumnKind.DateTime, details.ReadByte()),
        WireType.Time2 => new(ColumnKind.Time, details.ReadByte()),
        WireType.Varchar => new(ColumnKind.Binary, GetLengthBytes(details.ReadLittleEndian(2))),
        WireType.CompressedVarchar =>
            new(ColumnKind.Binary, GetLengthBytes(details.ReadLittleEndian(2)), IsCompressed: true),
        WireType.Blob => new(ColumnKind.Binary, details.ReadByte()),
        WireType.CompressedBlob => new(ColumnKind.Binary, details.ReadByte(), IsCompressed: true),
        WireType.String => ReadFixed(type: details.ReadByte(), size: details.ReadByte()),
        WireType.Vector => new(ColumnKind.Vector, details.ReadByte()),
        WireType.Json => new(ColumnKind.Json, details.ReadByte()),
        WireType.TypedArray => ReadArray(details),
        WireType.Geometry => new(ColumnKind.Geometry, details.ReadByte()),
        WireType.Timestamp or WireType.Time or WireType.DateTime => throw new ConnectException(
            $"{table} stores times in the format from before MySQL 5.6, whose size the log does not tell. ALTER TABLE {table} FORCE converts them."),
        _ => throw new ConnectException($"{table} has a column of the type {(byte)type}, which is not supported."),
    };

    private static int GetLengthBytes(long maxLength) => maxLength > byte.MaxValue ? 2 : 1;

    /// <summary>
    /// The hidden column of MySQL's multi-valued index is stored as JSON. The type of its elements follows, with their
    /// details.
    /// </summary>
    private static StoredColumn ReadArray(ByteReader details)
    {
        var elementDetailBytes = (WireType)details.ReadByte() switch
        {
            WireType.Varchar => 3,
            WireType.NewDecimal => 2,
            WireType.Timestamp2 or WireType.DateTime2 or WireType.Time2 => 1,
            _ => 0,
        };
        details.ReadBytes(elementDetailBytes);
        return new(ColumnKind.Json, 4);
    }

    /// <summary>
    /// ENUM, SET and CHAR share one wire type. The first metadata byte holds the real type. Its bits 4 and 5 also hold
    /// bits 8 and 9 of the length, inverted.
    /// </summary>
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
