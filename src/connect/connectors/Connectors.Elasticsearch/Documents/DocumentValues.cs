using System.Globalization;
using System.Text.Json;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Formats values for Elasticsearch and OpenSearch documents.</summary>
internal static class DocumentValues
{
    /// <param name="compactsMaps">
    /// Whether maps with a schema and string keys become objects. Other maps become lists of objects with a key and a
    /// value.
    /// </param>
    public static PlainJson Json(bool compactsMaps) => new()
    {
        // The engines read milliseconds as dates, and choose between integer and floating-point types by the first
        // document.
        Times = JsonTimes.Milliseconds,
        TimeNumberWriter = WriteMilliseconds,
        Floats = JsonFloats.Java,
        Maps = compactsMaps ? JsonMaps.Entries : JsonMaps.EntriesWithSchema,
        RefusesNonFinite = true,
    };

    /// <returns>The members of a document; null if the value cannot be a document.</returns>
    public static IReadOnlyList<(string Name, Schema? Schema, object? Value)>? MembersOf(
        Schema? schema, object? value) => value switch
        {
            Struct fields =>
                [.. fields.Schema.Fields.Select((field, index) => (field.Name, (Schema?)field.Schema, fields[index]))],
            IReadOnlyDictionary<object, object?> map when map.Keys.All(key => key is string) =>
                [.. map.Select(pair => ((string)pair.Key, schema?.ValueSchema, pair.Value))],
            _ => null,
        };

    /// <summary>
    /// Writes epoch milliseconds so that they are not parsed as a year. The default date format treats a number as a
    /// year if it has four digits, or a sign and up to ten digits.
    /// </summary>
    /// <remarks>
    /// The forms written here cannot be mistaken for years. Unlike ISO 8601, they also suit the format epoch_millis and
    /// numeric fields, so no existing mapping has to change. Long numbers get leading zeros instead of a decimal place:
    /// an update or a pipeline would rewrite a decimal with an exponent, which no date format reads.
    /// </remarks>
    private static void WriteMilliseconds(Utf8JsonWriter json, long milliseconds)
    {
        switch (milliseconds)
        {
            case >= 1000 and <= 9999:
                json.WriteRawValue(string.Create(CultureInfo.InvariantCulture, $"{milliseconds}.0"));
                break;
            case >= -9_999_999_999 and <= -1000:
                json.WriteStringValue(milliseconds.ToString("D11", CultureInfo.InvariantCulture));
                break;
            default:
                json.WriteNumberValue(milliseconds);
                break;
        }
    }
}
