namespace Milena.Connectors.MySql;

/// <summary>
/// The column types. Their order matters: the types up to <see cref="Year"/> have a signedness flag in the binlog, and
/// values of the types from <see cref="Binary"/> on have a length prefix.
/// </summary>
internal enum ColumnKind
{
    TinyInt,
    SmallInt,
    MediumInt,
    Int,
    BigInt,
    Float,
    Double,
    Decimal,
    Year,
    Bit,
    Date,
    Time,
    DateTime,
    Timestamp,
    Enum,
    Set,
    Binary,
    Text,
    Uuid,
    Inet4,
    Inet6,
    Json,
    Vector,
    Point,
    Geometry,
}

internal readonly record struct TableName(string Database, string Name)
{
    public string Quoted => $"{Session.Quote(Database)}.{Session.Quote(Name)}";

    public override string ToString() => $"{Database}.{Name}";
}

internal sealed record Column(string Name, ColumnKind Kind, bool IsOptional)
{
    public bool IsUnsigned { get; init; }

    /// <summary>The digits of a decimal, of a second's fraction or of a YEAR(2), or the number of bits.</summary>
    public int Length { get; init; }

    public int Scale { get; init; }

    /// <summary>Whether it is declared as FLOAT(M,D), which Debezium writes with 64 bits.</summary>
    public bool IsWideFloat { get; init; }

    public string CharacterSet { get; init; } = CharacterSets.Binary;

    /// <summary>Known only from the catalog.</summary>
    public string? Collation { get; init; }

    public IReadOnlyList<string> Labels { get; init; } = [];

    /// <summary>
    /// Whether a question mark in an ENUM or SET label may be a replaced character. The server's catalog shows
    /// four-byte characters as question marks.
    /// </summary>
    public bool HasAmbiguousLabels { get; init; }

    /// <summary>A constant default, in the same text form as the values of rows.</summary>
    public string? Default { get; init; }

    /// <summary>Whether the column's values are passed around as hexadecimal strings.</summary>
    public bool IsBytes => Kind is ColumnKind.Bit or ColumnKind.Binary or >= ColumnKind.Vector;

    /// <summary>Whether this column definition is compatible with the given binlog storage format.</summary>
    public bool CanBeStoredAs(StoredColumn stored) => Kind switch
    {
        ColumnKind.Decimal => (Kind, Length, Scale) == (stored.Kind, stored.Size, stored.Scale),
        ColumnKind.Bit or ColumnKind.Time or ColumnKind.DateTime or ColumnKind.Timestamp =>
            (Kind, Length) == (stored.Kind, stored.Size),
        ColumnKind.Uuid or ColumnKind.Inet6 => stored.Padded == 16,
        ColumnKind.Inet4 => stored.Padded == 4,
        ColumnKind.Text => stored.Kind == ColumnKind.Binary,
        ColumnKind.Vector => stored.Kind is ColumnKind.Vector or ColumnKind.Binary,
        ColumnKind.Point => stored.Kind == ColumnKind.Geometry,
        _ => Kind == stored.Kind,
    };

    /// <summary>
    /// Whether a value is an invalid date. Depending on its SQL mode, the server accepts a zero month or day, or a date
    /// such as 30 February.
    /// </summary>
    public bool IsInvalidDate(string text)
    {
        // The text starts with yyyy-MM-dd.
        const int DateLength = 10;
        if (Kind is not (ColumnKind.Date or ColumnKind.DateTime or ColumnKind.Timestamp) || text.Length < DateLength)
        {
            return false;
        }

        var month = text.AsSpan(5, 2);
        var day = text.AsSpan(8, 2);
        if (month is "00" || day is "00")
        {
            return true;
        }

        return day is "29" or "30" or "31" && !IsCalendarDay(text[..DateLength]);
    }

    private static bool IsCalendarDay(string date) => WideTime.TryParse(date, out _, out _);
}

/// <param name="Key">The indexes of the key's columns, in its order.</param>
internal sealed record TableDefinition(IReadOnlyList<Column> Columns, IReadOnlyList<int> Key)
{
    /// <summary>
    /// How many more columns the log may have at the end of a row. The server adds them for indexes, and its catalog
    /// hides them.
    /// </summary>
    public int MaxHiddenColumns { get; init; }

    /// <summary>
    /// Whether an index sorts the rows by their full key values. Set only if the definition comes from the catalog.
    /// </summary>
    public bool IsKeyOrdered { get; init; }
}
