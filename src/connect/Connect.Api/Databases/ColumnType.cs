using System.Globalization;

namespace Milena.Connect.Api.Databases;

/// <summary>The kind of values in a column, independent of the database's name for the type.</summary>
public enum ColumnKind
{
    /// <summary>True or false.</summary>
    Boolean,

    /// <summary>A whole number of 8 bits, with a sign.</summary>
    Int8,

    /// <summary>A whole number of 16 bits, with a sign.</summary>
    Int16,

    /// <summary>A whole number of 32 bits, with a sign.</summary>
    Int32,

    /// <summary>A whole number of 64 bits, with a sign.</summary>
    Int64,

    /// <summary>A floating-point number of 32 bits.</summary>
    Float32,

    /// <summary>A floating-point number of 64 bits.</summary>
    Float64,

    /// <summary>An exact number with a precision and a scale.</summary>
    Decimal,

    /// <summary>A text.</summary>
    String,

    /// <summary>A sequence of bytes.</summary>
    Bytes,

    /// <summary>A day, without a time.</summary>
    Date,

    /// <summary>A time of day.</summary>
    Time,

    /// <summary>A date and time without a time zone. It is interpreted in <c>db.timezone</c>.</summary>
    Timestamp,

    /// <summary>An instant in UTC.</summary>
    Moment,
}

/// <summary>What a column holds.</summary>
/// <param name="Precision">Digits of a decimal; 0 where the column has no limit.</param>
public readonly record struct ColumnType(ColumnKind Kind, int Precision = 0, int Scale = 0)
{
    /// <summary>
    /// The scale for decimal columns that declare no precision, because a Connect decimal schema needs a fixed scale.
    /// </summary>
    public const int ScaleWithoutLimit = 38;

    /// <summary>Whether the values are whole, floating-point or decimal numbers.</summary>
    public bool IsNumber => Kind is >= ColumnKind.Int8 and <= ColumnKind.Decimal;

    /// <summary>A decimal with the precision and scale in the name of its type, or without a limit.</summary>
    public static ColumnType Decimal(TypeName type)
    {
        if (type.First is not { } precision)
        {
            return new(ColumnKind.Decimal, 0, ScaleWithoutLimit);
        }

        return new(ColumnKind.Decimal, precision, type.Second ?? 0);
    }

    /// <summary>A type without precision and scale.</summary>
    public static implicit operator ColumnType(ColumnKind kind) => new(kind);
}

/// <summary>
/// The parts of a type name such as <c>decimal(10,2) unsigned</c> or <c>timestamp(3) without time zone</c>.
/// </summary>
/// <param name="Name">In lower case, without the numbers in parentheses.</param>
/// <param name="First">The first number in parentheses, such as a precision or length; null if there is none.</param>
/// <param name="Second">The second number in parentheses, such as a scale; null if there is none.</param>
public readonly record struct TypeName(string Name, int? First, int? Second)
{
    /// <summary>Whether the name ends in <c>unsigned</c>.</summary>
    public bool IsUnsigned =>
        Name.EndsWith(" unsigned", StringComparison.Ordinal)
        || Name.EndsWith(" unsigned zerofill", StringComparison.Ordinal);

    /// <summary>The first word of the name.</summary>
    public string Word => Name.Split(' ', 2)[0];

    /// <summary>
    /// Parses a type name. If the parentheses hold no number, they are dropped together with the text after them.
    /// </summary>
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
        var name = text[..open].Trim();
        if (ParseNumberOrNull(numbers[0]) is not { } first)
        {
            return new TypeName(name, null, null);
        }

        var second = numbers.Length > 1 ? ParseNumberOrNull(numbers[1]) : null;
        return new TypeName(name + text[(close + 1)..], first, second);
    }

    private static int? ParseNumberOrNull(string text) =>
        int.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out var number) ? number : null;
}
