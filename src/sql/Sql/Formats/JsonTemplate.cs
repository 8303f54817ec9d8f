using System.Runtime.Intrinsics;
using System.Text.Json;
using Milena.Sql.Columns;

namespace Milena.Sql.Formats;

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

    /// <summary>There is no fast method: the value is read as the parser reads it.</summary>
    Other,
}

/// <summary>
/// One step in matching a record against a <see cref="JsonTemplate"/>: up to 16 bytes of expected text, and the value
/// that follows that text.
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

    /// <summary>-1 if the field has no column.</summary>
    public int Column = -1;

    /// <summary>False if the value is only validated.</summary>
    public bool IsNeeded;

    /// <summary>How a number or boolean is passed to an <see cref="IJsonTarget"/>.</summary>
    public Layout Layout;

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
        IsSkippable = !IsNeeded && Value is not (JsonValue.Boolean or JsonValue.Other);
        MaxSkippedDigits = (uint)Math.Clamp(WholeDigits, 0, maxDigits);
        MaxSkippedPlaces = (uint)(Value == JsonValue.Double ? maxDigits : Scale);
    }
}

/// <summary>
/// The exact text between the values of a JSON object: its names in their order and spelling, its punctuation and its
/// spaces.
/// </summary>
/// <param name="Missing">The needed columns for which this template has no field.</param>
internal sealed record JsonTemplate(JsonStep First, int[] Missing)
{
    /// <summary>Bounds the memory of a template.</summary>
    private const int MaxSteps = 512;

    /// <summary>Every number with at most this many digits fits in 32 bits.</summary>
    private const int Int32Digits = 9;

    /// <summary>Derives a template from a sample record.</summary>
    /// <returns>
    /// Null if the JSON is not an object, a field name contains an escape, or two fields map to the same column.
    /// </returns>
    public static JsonTemplate? Learn(ReadOnlySpan<byte> json, JsonRowParser parser)
    {
        try
        {
            return ReadTemplate(json, parser);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The parser then reads the record, and reports the same error.
            return null;
        }
    }

    private static JsonTemplate? ReadTemplate(ReadOnlySpan<byte> json, JsonRowParser parser)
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

            var column = parser.FindColumn(ref reader, next: foundColumns.Count, out _);
            var isDuplicate = column >= 0 && foundColumns.Contains(column);
            if (isDuplicate || !reader.Read() || !TryAddText(json[end..(int)reader.TokenStartIndex], steps))
            {
                return null;
            }

            var step = steps[^1];
            if (column >= 0)
            {
                foundColumns.Add(column);
                step.Column = column;
                step.IsNeeded = parser.IsNeeded(column);
            }

            ChooseValueReader(step, column < 0 ? null : parser.Columns[column].Type, reader.TokenType);
            reader.Skip();
            end = (int)reader.BytesConsumed;
        }

        // Like the parser, a template ignores what follows the object.
        if (!TryAddText(json[end..(int)reader.BytesConsumed], steps))
        {
            return null;
        }

        for (var index = 0; index < steps.Count; index++)
        {
            steps[index].LinkTo(steps.ElementAtOrDefault(index + 1));
        }

        var missing = Enumerable.Range(0, parser.Columns.Length).Except(foundColumns).Where(parser.IsNeeded);
        return new JsonTemplate(steps[0], [.. missing]);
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

    /// <param name="type">Null if the field has no column.</param>
    private static void ChooseValueReader(JsonStep step, SqlType? type, JsonTokenType token)
    {
        step.Layout = type is null ? GuessLayout(token) : Layout.OfRecordType(type);
        step.Value = step.Layout.Kind switch
        {
            ValueKind.Int32 or ValueKind.Int64 => JsonValue.Integer,
            ValueKind.Decimal => JsonValue.Decimal,
            ValueKind.Double => JsonValue.Double,
            ValueKind.Boolean => JsonValue.Boolean,
            _ when type is null || type == SqlType.String => JsonValue.Text,
            _ => JsonValue.Other,
        };
        step.Scale = step.Layout.Scale;
        step.WholeDigits = type switch
        {
            DecimalType digits => Math.Min(digits.Precision, Layout.MaxDigits) - digits.Scale,
            _ when step.Layout.Kind == ValueKind.Int32 => Int32Digits,
            _ => Layout.MaxDigits,
        };
    }

    private static Layout GuessLayout(JsonTokenType token) => token switch
    {
        JsonTokenType.Number => new Layout(ValueKind.Double),
        JsonTokenType.True or JsonTokenType.False => Layout.Boolean,
        _ => default,
    };
}
