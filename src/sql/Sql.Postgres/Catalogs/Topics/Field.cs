using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Catalogs.Topics;

/// <summary>A field of one record, with the narrowest type that holds its value exactly.</summary>
/// <param name="Type">Null if the value is null.</param>
internal readonly record struct Field(string Name, SqlType? Type, object? Value)
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The narrowest type that holds the values of two types exactly.</summary>
    public static SqlType? Widen(SqlType? left, SqlType? right)
    {
        if (left is null || right is null || left == right)
        {
            return left ?? right;
        }

        return IsExactNumber(left) && IsExactNumber(right) ? PgTypes.Numeric : PgTypes.Json;
    }

    /// <summary>
    /// Creates a text field, or a JSON field if the text contains NUL. PostgreSQL text cannot contain NUL, and clients
    /// would truncate the value there, whereas JSON can escape it.
    /// </summary>
    public static Field FromText(string name, string text)
    {
        if (text.Contains('\0', StringComparison.Ordinal))
        {
            return new Field(name, PgTypes.Json, FormatAsJson(text, SqlType.String));
        }

        return new Field(name, SqlType.String, text);
    }

    public static string FormatAsJson(object value, SqlType type) =>
        Encoding.UTF8.GetString(WriteJson(json => SqlJsonCodec.Write(json, value, type)));

    public static ReadOnlySpan<byte> WriteJson(Action<Utf8JsonWriter> write) => JsonWriting.ToUtf8(write, Options);

    /// <summary>Converts the field's value to the type of a column.</summary>
    /// <returns>False if the column's type does not hold the value exactly.</returns>
    public bool TryFit(SqlType column, out object? value)
    {
        var fits = Widen(Type, column) == column;
        value = fits ? WidenValue(column) : null;
        return fits;
    }

    private object? WidenValue(SqlType column)
    {
        if (Type is null)
        {
            return null;
        }

        if (Type == column)
        {
            return Value;
        }

        if (column == PgTypes.Json)
        {
            return FormatAsJson(Value!, Type);
        }

        // The only other widening is from bigint to numeric.
        return (decimal)(long)Value!;
    }

    private static bool IsExactNumber(SqlType type) => type == SqlType.Bigint || type == PgTypes.Numeric;
}
