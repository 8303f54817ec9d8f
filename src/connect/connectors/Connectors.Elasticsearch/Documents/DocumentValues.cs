using Milena.Connect.Api;

namespace Milena.Connectors.Elasticsearch;

/// <summary>The form in which the search engines read values.</summary>
internal static class DocumentValues
{
    /// <param name="compactsMaps">
    /// Whether maps with a schema and string keys become objects. Other maps become lists of objects with a key and a value.
    /// </param>
    public static PlainJson Json(bool compactsMaps) => new()
    {
        // The engines read milliseconds as dates, and choose between integer and floating-point types by the first document.
        Times = JsonTimes.Milliseconds,
        Floats = JsonFloats.Java,
        Maps = compactsMaps ? JsonMaps.Entries : JsonMaps.EntriesWithSchema,
        RefusesNonFinite = true,
    };

    /// <returns>The members of a document; null if the value cannot be a document.</returns>
    public static IReadOnlyList<(string Name, Schema? Schema, object? Value)>? MembersOf(Schema? schema, object? value) => value switch
    {
        Struct fields => [.. fields.Schema.Fields.Select((field, index) => (field.Name, (Schema?)field.Schema, fields[index]))],
        IReadOnlyDictionary<object, object?> map when map.Keys.All(key => key is string) =>
            [.. map.Select(one => ((string)one.Key, schema?.ValueSchema, one.Value))],
        _ => null,
    };
}
