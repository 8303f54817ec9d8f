namespace Milena.Schemas;

/// <summary>Maps a path from a registry's error message to a line in the schema's text.</summary>
internal static class SchemaLocator
{
    /// <param name="path">See <see cref="Incompatibility.Path"/>.</param>
    /// <returns>
    /// The zero-based line of the path, or of its deepest step that exists; null if the first step is missing.
    /// </returns>
    public static int? FindLine(bool isProtobuf, string text, string path)
    {
        var steps = SplitPath(path);
        if (steps.Length == 0)
        {
            return 0;
        }

        if (steps is [.., "fields", _])
        {
            // Point to the name of an Avro field, because the field's first line holds only a brace.
            return JsonLocator.FindLine(text, [.. steps, "name"]);
        }

        return isProtobuf ? ProtoLocator.FindLine(text, steps) : JsonLocator.FindLine(text, steps);
    }

    public static string[] SplitPath(string path) =>
        path.TrimStart('#').Split('/', StringSplitOptions.RemoveEmptyEntries);
}
