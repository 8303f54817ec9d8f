using System.Runtime.Intrinsics;
using System.Text.Json;
using Milena.Sql.Formats;

namespace Milena.Sql.Columns;

/// <summary>How <see cref="JsonScanner"/> tries to read a value first.</summary>
internal enum JsonValue : byte
{
    /// <summary>There is no value: the text of the step continues in the next step, or ends the object.</summary>
    None,
    Integer,
    Decimal,
    Double,
    Text,
    Boolean,

    /// <summary>Only the general reader reads the value.</summary>
    Other,
}

/// <summary>Up to 16 bytes that a record must have next, and the value that follows them.</summary>
internal sealed class JsonStep
{
    public Vector128<byte> Text;

    /// <summary>A bit for each byte of <see cref="Text"/> that counts.</summary>
    public uint Mask;
    public int Length;
    public JsonValue Value;

    /// <summary>A number with so many digits before the point is sure to fit its type.</summary>
    public int WholeDigits;
    public int Scale;

    /// <summary>Null for a field that is no column.</summary>
    public SqlType? Type;

    /// <summary>Null if the value is only checked.</summary>
    public ColumnBuilder? Builder;

    /// <summary>Null for the step that ends the object.</summary>
    public JsonStep? Next;

    /// <summary>Whether the value is only checked, and is a number or a text, or there is none.</summary>
    public bool IsSkippable;

    /// <summary>The most digits before and after the point with which a number needs no further check.</summary>
    public uint PlainDigits, PlainPlaces;

    /// <summary>The byte after the value.</summary>
    public byte Follower;

    /// <summary>Completes the step, once its value is known.</summary>
    public void LinkTo(JsonStep? next)
    {
        const int maxDigits = 15;
        Next = next;
        Follower = next?.Text[0] ?? 0;
        IsSkippable = Builder is null && Value is not (JsonValue.Boolean or JsonValue.Other);
        PlainDigits = (uint)Math.Clamp(WholeDigits, 0, maxDigits);
        PlainPlaces = (uint)(Value == JsonValue.Double ? maxDigits : Scale);
    }
}

/// <summary>
/// The exact text between the values of a JSON object: its names in their order and spelling, its punctuation and its
/// spaces.
/// </summary>
/// <param name="Missing">The needed columns that such a record has no field for.</param>
internal sealed record JsonShape(JsonStep First, ColumnBuilder[] Missing)
{
    /// <summary>Bounds the memory of a shape.</summary>
    private const int MaxSteps = 512;

    /// <param name="builders">For each column; null for those that are not needed.</param>
    /// <returns>Null unless the JSON is an object whose names have no escapes, and mean no column twice.</returns>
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

    /// <summary>As <see cref="JsonFormat"/> does: by the exact name, or else by the name in upper case.</summary>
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
            _ when type == SqlType.Integer || type == SqlType.Date || type == SqlType.Time => (JsonValue.Integer, 9, 0),
            _ when type == SqlType.Bigint || type == SqlType.Timestamp => (JsonValue.Integer, Layout.MaxDigits, 0),
            _ when type == SqlType.Double => (JsonValue.Double, Layout.MaxDigits, 0),
            _ when type == SqlType.String => (JsonValue.Text, 0, 0),
            _ when type == SqlType.Boolean => (JsonValue.Boolean, 0, 0),
            _ => (JsonValue.Other, 0, 0),
        };
}
