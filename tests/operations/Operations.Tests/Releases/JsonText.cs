using System.Text.Json.Nodes;

namespace Milena.Operations.Tests.Releases;

/// <summary>Turns responses into facts, which do not depend on the order of fields or on their escapes.</summary>
internal static class JsonText
{
    /// <summary>Leaves out the fields that are missing or null.</summary>
    public static IEnumerable<string> ListFields(JsonNode response, params string[] names) =>
        names.Where(name => response[name] is not null).Select(name => $"{name}: {Format(response[name])}");

    public static string Format(JsonNode? value) => value switch
    {
        null => "null",
        JsonArray items => $"[{string.Join(", ", items.Select(Format))}]",
        JsonObject fields =>
            $"{{{string.Join(", ", ListFields(fields, [.. fields.Select(field => field.Key).Order()]))}}}",
        _ => value.ToString(),
    };
}
