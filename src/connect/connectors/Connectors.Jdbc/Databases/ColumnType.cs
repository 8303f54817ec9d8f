using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>The kind of values in a column, independent of the database's name for the type.</summary>
internal enum ColumnKind
{
    Boolean,
    Int8,
    Int16,
    Int32,
    Int64,
    Float32,
    Float64,
    Decimal,
    String,
    Bytes,
    Date,
    Time,

    /// <summary>A date and time without a time zone. It is interpreted in <c>db.timezone</c>.</summary>
    Timestamp,

    /// <summary>An instant in UTC.</summary>
    Moment,
}

/// <param name="Precision">Digits of a decimal; 0 where the column has no limit.</param>
internal readonly record struct ColumnType(ColumnKind Kind, int Precision = 0, int Scale = 0)
{
    /// <summary>The scale for decimal columns that declare no precision, because a Connect decimal schema needs a fixed scale.</summary>
    public const int ScaleWithoutLimit = 38;

    public bool IsNumber => Kind is >= ColumnKind.Int8 and <= ColumnKind.Decimal;

    public static ColumnType Decimal(TypeName type) =>
        type.First is { } precision ? new(ColumnKind.Decimal, precision, type.Second ?? 0) : new(ColumnKind.Decimal, 0, ScaleWithoutLimit);

    public static implicit operator ColumnType(ColumnKind kind) => new(kind);
}

/// <summary>The parts of a type name such as <c>decimal(10,2) unsigned</c> or <c>timestamp(3) without time zone</c>.</summary>
/// <param name="Name">In lower case, without the numbers in parentheses.</param>
internal readonly record struct TypeName(string Name, int? First, int? Second)
{
    public bool IsUnsigned => Name.EndsWith(" unsigned", StringComparison.Ordinal) || Name.EndsWith(" unsigned zerofill", StringComparison.Ordinal);

    /// <summary>The first word of the name.</summary>
    public string Word => Name.Split(' ', 2)[0];

    public static TypeName Parse(string text)
    {
        text = text.ToLowerInvariant();
        var open = text.IndexOf('(');
        var close = open < 0 ? -1 : text.IndexOf(')', open);
        if (close < 0)
        {
            return new TypeName(text.Trim(), null, null);
        }

        var numbers = text[(open + 1)..close].Split(',');
        return int.TryParse(numbers[0], NumberStyles.Integer, CultureInfo.InvariantCulture, out var first)
            ? new TypeName(
                text[..open].Trim() + text[(close + 1)..],
                first,
                numbers.Length > 1 && int.TryParse(numbers[1], NumberStyles.Integer, CultureInfo.InvariantCulture, out var second) ? second : null)
            : new TypeName(text[..open].Trim(), null, null);
    }
}
