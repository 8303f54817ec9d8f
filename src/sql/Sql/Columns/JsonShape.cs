using System.Runtime.Intrinsics;
using System.Text.Json;
using Milena.Sql.Formats;

namespace Milena.Sql.Columns;

/// <summary>Selects the fast method with which <see cref="JsonScanner"/> first tries to read a value.</summary>
internal enum JsonValue : byte
{
    /// <summary>There is no value: the text of the step continues in the next step, or ends the object.</summary>
    None,
    Integer,
    Decimal,
    Double,
    Text,
    Boolean,

    /// <summary>There is no fast method: the value is read by the general JSON reader.</summary>
    Other,
}

/// <summary>
/// One step in matching a record against a <see cref="JsonShape"/>: up to 16 bytes of expected text, and the value that
/// follows that text.
/// </summary>
internal sealed class JsonStep
{
    public Vector128<byte> Text;

    /// <summary>Has a set bit for each byte of <see cref="Text"/> that must match.</summary>
    public uint Mask;
    public int Length;
    public JsonValue Value;

    /// <summary>
    /// A number with at most this many digits before the decimal point always fits the column's type.
    /// </summary>
    public int WholeDigits;
    public int Scale;

    /// <summary>The column's type, or null if the field does not map to a column.</summary>
    public SqlType? Type;

    /// <summary>Receives the value. Null if the value is only validated.</summary>
    public ColumnBuilder? Builder;

    /// <summary>Null for the step that ends the object.</summary>
    public JsonStep? Next;

    /// <summary>True if the step stores nothing, and its value is a number, a string or absent.</summary>
    public bool IsSkippable;

    /// <summary>
    /// The maximum digits before and after the decimal point for a number to be skipped without further validation.
    /// </summary>
    public uint MaxSkippedDigits, MaxSkippedPlaces;

    /// <summary>The byte that is expected after the value.</summary>
    public byte ByteAfterValue;

    /// <summary>
    /// Sets the next step and computes the derived fields. Call it after setting <see cref="Value"/>.
    /// </summary>
    public void LinkTo(JsonStep? next)
    {
        const int maxDigits = 15;
        Next = next;
        ByteAfterValue = next?.Text[0] ?? 0;
        IsSkippable = Builder is null && Value is not (JsonValue.Boolean or JsonValue.Other);
        MaxSkippedDigits = (uint)Math.Clamp(WholeDigits, 0, maxDigits);
        MaxSkippedPlaces = (uint)(Value == JsonValue.Double ? maxDigits : Scale);
    }
}

/// <summary>
/// The exact text between the values of a JSON object: its names in their order and spelling, its punctuation and its
/// spaces.
/// </summary>
/// <param name="Missing">The builders of the needed columns for which this shape has no field.</param>
internal sealed record JsonShape(JsonStep First, ColumnBuilder[] Missing)
{
    /// <summary>Bounds the memory of a shape.</summary>
    private const int MaxSteps = 512;

    /// <summary>Derives a shape from a sample record.</summary>
    /// <param name="builders">The builder of each column; null for columns that the query does not need.</param>
    /// <returns>
    /// Null if the JSON is not an object, a field name contains an escape, or two fields map to the same column.
    /// </returns>
    public static JsonShape? Learn(ReadOnlySpan<byte> json, IReadOnlyList<Column> columns, ColumnBuilder?[] builders)
    {
        try
        {
            return ReadShape(json, [.. columns], builders);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The general reader then reads the record, and reports the same error.
            return null;
        }
    }

    private static JsonShape? ReadShape(ReadOnlySpan<byte> json, List<Column> columns, ColumnBuilder?[] builders)
    {
        var reader = new Utf8JsonReader(json);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
        {
            return null;
        }

        var steps = new List<JsonStep>();
        var foundColumns = new HashSet<int>();
        var end = 0;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueIsEscaped)
            {
                return null;
            }

            var column = FindColumn(reader.GetString()!, columns);
            var isDuplicate = column >= 0 && foundColumns.Contains(column);
            if (isDuplicate || !reader.Read() || !TryAddText(json[end..(int)reader.TokenStartIndex], steps))
            {
                return null;
            }

            var step = steps[^1];
            if (column >= 0)
            {
                foundColumns.Add(column);
                step.Type = columns[column].Type;
                step.Builder = builders[column];
            }

            (step.Value, step.WholeDigits, step.Scale) = ChooseValueReader(step.Type, reader.TokenType);
            reader.Skip();
            end = (int)reader.BytesConsumed;
        }

        // Like the general reader, a shape ignores what follows the object.
        if (!TryAddText(json[end..(int)reader.BytesConsumed], steps))
        {
            return null;
        }

        for (var index = 0; index < steps.Count; index++)
        {
            steps[index].LinkTo(steps.ElementAtOrDefault(index + 1));
        }

        return new JsonShape(
            steps[0], [.. builders.Where((_, column) => !foundColumns.Contains(column)).OfType<ColumnBuilder>()]);
    }

    /// <summary>
    /// Finds a field's column as <see cref="JsonFormat"/> does: by the exact name, or else by the upper-case name.
    /// </summary>
    private static int FindColumn(string name, List<Column> columns)
    {
        var exact = columns.FindIndex(column => column.Name == name);
        if (exact >= 0)
        {
            return exact;
        }

        var upper = name.ToUpperInvariant();
        return columns.FindIndex(column => column.Name == upper && column.Name == column.Name.ToUpperInvariant());
    }

    private static bool TryAddText(ReadOnlySpan<byte> text, List<JsonStep> steps)
    {
        Span<byte> padded = stackalloc byte[Vector128<byte>.Count];
        while (text.Length > 0 && steps.Count < MaxSteps)
        {
            var length = Math.Min(text.Length, padded.Length);
            text[..length].CopyTo(padded);
            steps.Add(
                new JsonStep { Text = Vector128.Create<byte>(padded), Mask = (1u << length) - 1, Length = length });
            text = text[length..];
        }

        return text.IsEmpty;
    }

    private static (JsonValue Value, int WholeDigits, int Scale) ChooseValueReader(
        SqlType? type, JsonTokenType token) => type switch
        {
            null when token == JsonTokenType.Number => (JsonValue.Double, Layout.MaxDigits, 0),
            null when token is JsonTokenType.True or JsonTokenType.False => (JsonValue.Boolean, 0, 0),
            null => (JsonValue.Text, 0, 0),
            DecimalType { Scale: <= Layout.MaxDigits } digits =>
                (JsonValue.Decimal, Math.Min(digits.Precision, Layout.MaxDigits) - digits.Scale, digits.Scale),
            // Every number of up to 9 digits fits in 32 bits.
            _ when type == SqlType.Integer || type == SqlType.Date || type == SqlType.Time => (JsonValue.Integer, 9, 0),
            _ when type == SqlType.Bigint || type == SqlType.Timestamp => (JsonValue.Integer, Layout.MaxDigits, 0),
            _ when type == SqlType.Double => (JsonValue.Double, Layout.MaxDigits, 0),
            _ when type == SqlType.String => (JsonValue.Text, 0, 0),
            _ when type == SqlType.Boolean => (JsonValue.Boolean, 0, 0),
            _ => (JsonValue.Other, 0, 0),
        };
}
