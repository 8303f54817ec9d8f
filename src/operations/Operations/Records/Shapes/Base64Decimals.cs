using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Operations.Records.Shapes;

/// <summary>
/// Converts between JSON numbers and the Protobuf and JSON Schema decimals that store their unscaled value in Base64.
/// </summary>
internal static class Base64Decimals
{
    private const int MaxDepth = 1000;

    private static readonly ConditionalWeakTable<RegisteredSchema, SchemaShape> Shapes = [];

    /// <exception cref="JsonException">The schema has decimals, and the data is not valid JSON.</exception>
    public static ReadOnlySpan<byte> ToNumbers(ReadOnlySpan<byte> json, SchemaShape shape)
    {
        if (!shape.HasDecimals)
        {
            return json;
        }

        using var document = JsonDocument.Parse(
            RecordJson.Repair(json).ToArray(), new JsonDocumentOptions { MaxDepth = MaxDepth });
        var rewritten = JsonLocation.Rewrite(document.RootElement, [shape], ConvertToNumber);
        return rewritten.IsEmpty ? json : rewritten.Span;
    }

    /// <summary>
    /// Converts JSON numbers back to Protobuf decimal messages, so that a displayed record can be produced again.
    /// </summary>
    /// <returns>Null if there is no such number.</returns>
    public static JsonDocument? ToMessages(JsonElement json, RegisteredSchema schema)
    {
        if (schema.Schema is not ProtobufSchema)
        {
            return null;
        }

        var shape = Shapes.GetValue(schema, registeredSchema => new SchemaShape(registeredSchema, null));
        if (!shape.HasDecimals)
        {
            return null;
        }

        try
        {
            var rewritten = JsonLocation.Rewrite(json, [shape], ConvertToMessage);
            if (rewritten.IsEmpty)
            {
                return null;
            }

            return JsonDocument.Parse(rewritten, new JsonDocumentOptions { MaxDepth = MaxDepth });
        }
        catch (InvalidOperationException)
        {
            // The JSON contains an invalid string. Leave it to the codec, which reports the error with its path.
            return null;
        }
    }

    private static int? FindDecimalScale(JsonLocation place)
    {
        var mayBePlainString = Array.Exists(place.Shapes, shape => shape is { IsText: true, DecimalScale: null });
        if (mayBePlainString)
        {
            return null;
        }

        return Array.Find(place.Shapes, shape => shape.DecimalScale is not null)?.DecimalScale;
    }

    private static string? ConvertToNumber(JsonLocation place, JsonElement value)
    {
        if (FindDecimalScale(place) is not { } scale)
        {
            return null;
        }

        // A Protobuf decimal is a message that carries its own scale.
        if (value.ValueKind == JsonValueKind.Object
            && value.TryGetProperty("scale", out var places)
            && places.TryGetInt32(out scale))
        {
            value.TryGetProperty("value", out value);
        }

        if (value.ValueKind != JsonValueKind.String || !value.TryGetBytesFromBase64(out var digits))
        {
            return null;
        }

        return ExactNumber.Of(new BigInteger(digits, isBigEndian: true), scale)?.ToString();
    }

    private static string? ConvertToMessage(JsonLocation place, JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.Number
            || FindDecimalScale(place) is null
            || ExactNumber.Parse(value.GetRawText()) is not { } number)
        {
            return null;
        }

        var digits = Convert.ToBase64String(number.Unscaled.ToByteArray(isBigEndian: true));
        var precision = BigInteger.Abs(number.Unscaled).ToString(CultureInfo.InvariantCulture).Length;
        return string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"value":"{{digits}}","precision":{{precision}},"scale":{{number.Scale}}}""");
    }
}
