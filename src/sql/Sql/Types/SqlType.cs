namespace Milena.Sql.Types;

/// <summary>The type of a column or value. Its text is its SQL notation.</summary>
/// <remarks>
/// Values are bool, int, long, double, string, byte[], or those of <see cref="Decimals"/>. A DATE is an int of days, a
/// TIME an int of milliseconds, and a TIMESTAMP a long of milliseconds. An ARRAY is a list, a MAP a dictionary, and a
/// STRUCT an array of its fields.
/// </remarks>
internal abstract record SqlType
{
    public static SqlType Boolean { get; } = new Simple("BOOLEAN");

    public static SqlType Integer { get; } = new Simple("INTEGER");

    public static SqlType Bigint { get; } = new Simple("BIGINT");

    public static SqlType Double { get; } = new Simple("DOUBLE");

    public static SqlType String { get; } = new Simple("STRING");

    public static SqlType Bytes { get; } = new Simple("BYTES");

    public static SqlType Date { get; } = new Simple("DATE");

    public static SqlType Time { get; } = new Simple("TIME");

    public static SqlType Timestamp { get; } = new Simple("TIMESTAMP");

    public bool IsNumber => this == Integer || this == Bigint || this == Double || this is DecimalType;

    public sealed override string ToString() => Text;

    protected abstract string Text { get; }

    /// <summary>The primitive type with this name; null if there is none.</summary>
    public static SqlType? Find(string name) => name switch
    {
        "BOOLEAN" => Boolean,
        "INT" or "INTEGER" => Integer,
        "BIGINT" => Bigint,
        "DOUBLE" => Double,
        "VARCHAR" or "STRING" => String,
        "BYTES" => Bytes,
        "DATE" => Date,
        "TIME" => Time,
        "TIMESTAMP" => Timestamp,
        _ => null,
    };

    /// <summary>
    /// A primitive type. Each has a single instance and uses reference equality, which must be fast because formats
    /// compare types for every value.
    /// </summary>
    private sealed record Simple(string Name) : SqlType
    {
        protected override string Text => Name;

        public bool Equals(Simple? other) => ReferenceEquals(this, other);

        public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);
    }
}

internal sealed record DecimalType(int Precision, int Scale) : SqlType
{
    protected override string Text => $"DECIMAL({Precision}, {Scale})";
}

internal sealed record ArrayType(SqlType Item) : SqlType
{
    protected override string Text => $"ARRAY<{Item}>";
}

internal sealed record MapType(SqlType Key, SqlType Value) : SqlType
{
    protected override string Text => $"MAP<{Key}, {Value}>";
}

internal sealed record StructType(IReadOnlyList<(string Name, SqlType Type)> Fields) : SqlType
{
    protected override string Text =>
        $"STRUCT<{string.Join(", ", Fields.Select(entry => $"`{entry.Name}` {entry.Type}"))}>";

    public bool Equals(StructType? other) => other is not null && Fields.SequenceEqual(other.Fields);

    public override int GetHashCode() =>
        Fields.Aggregate(17, (hash, field) => HashCode.Combine(hash, field.Name, field.Type));
}
