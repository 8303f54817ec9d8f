using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Operations.Schemas;

/// <summary>Formats schemas for reading, one item per line.</summary>
public static class SchemaLayout
{
    private const string Protobuf = "PROTOBUF";

    private static readonly JsonSerializerOptions Indented = new()
    {
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Formats a schema. Invalid JSON stays unchanged, so that its error can be seen.</summary>
    /// <param name="type">AVRO, JSON or PROTOBUF.</param>
    public static string Format(string type, string text)
    {
        if (type == Protobuf)
        {
            return text.ReplaceLineEndings("\n").TrimEnd();
        }

        try
        {
            using var document = JsonDocument.Parse(text);
            return JsonSerializer.Serialize(document.RootElement, Indented).ReplaceLineEndings("\n");
        }
        catch (JsonException)
        {
            return text.ReplaceLineEndings("\n");
        }
    }

    /// <summary>Finds the line of the schema element at a path, or of its nearest existing ancestor.</summary>
    /// <param name="path">See <see cref="SchemaProblem.Path"/>.</param>
    /// <returns>The zero-based line number; null if the first path segment does not exist.</returns>
    public static int? FindLine(string type, string text, string path) =>
        SchemaLocator.FindLine(type == Protobuf, text, path);
}
