using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Files;

/// <summary>Formats records as short strings for assertions.</summary>
internal static class Rows
{
    /// <summary>Formats a value, for example as <c>id=1 name=Åse</c>. Null fields are omitted.</summary>
    public static string Of(object? value) => value switch
    {
        Struct fields => string.Join(
            ' ',
            fields.Schema.Fields.Where(field => fields[field.Name] is not null)
                .Select(field => $"{field.Name}={Of(fields[field.Name])}")),
        DateTime time => time.ToString("yyyy-MM-dd'T'HH:mm:ss.FFF'Z'", CultureInfo.InvariantCulture),
        DateOnly date => date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture),
        IReadOnlyList<object?> list => $"[{string.Join(", ", list.Select(Of))}]",
        IReadOnlyDictionary<object, object?> map =>
            $"{{{string.Join(", ", map.Select(pair => $"{pair.Key}={Of(pair.Value)}"))}}}",
        null => "null",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    public static IReadOnlyList<string> Of(IEnumerable<SourceRecord> records) =>
        [.. records.Select(record => Of(record.Value))];

    /// <summary>The types of the fields, such as <c>id:int64 day:date</c>.</summary>
    public static string TypesOf(SourceRecord record) =>
        string.Join(
            ' ',
            record.ValueSchema!.Fields.Select(
                field => $"{field.Name}:{(field.Schema.Name ?? field.Schema.Type.ToString()).Split('.')[^1].ToLowerInvariant()}"));
}
