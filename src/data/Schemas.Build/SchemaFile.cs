using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Schemas.Build;

/// <summary>A file with a valid schema.</summary>
/// <param name="Name">The path within the folder of schemas, with slashes. It is the same in every release.</param>
internal sealed partial record SchemaFile(string Path, string Name, string Text, ParsedSchema Schema)
{
    /// <summary>Parses files that may refer to each other. A file with an error is reported and left out.</summary>
    /// <param name="isReleased">
    /// Whether the files are earlier versions, which are read as leniently as registered schemas.
    /// </param>
    public static IReadOnlyList<SchemaFile> ReadAll(
        string folder, IEnumerable<string> paths, bool isReleased, BuildLog log)
    {
        var files = new List<SchemaFile>();
        var pendingPaths = paths.Order(StringComparer.Ordinal).ToList();
        var errors = new Dictionary<string, string>();

        // Avro refers to types and not to files, so the dependency order is found by trial. The first round parses the
        // files without references, and each further round those whose references are parsed by then.
        var madeProgress = true;
        while (pendingPaths.Count > 0 && madeProgress)
        {
            var parsedFiles = files.ToList();
            foreach (var path in pendingPaths.ToList())
            {
                try
                {
                    files.Add(ParseFile(path, GetRelativeName(folder, path), parsedFiles, isReleased));
                    pendingPaths.Remove(path);
                }
                catch (Exception e) when (e is InvalidSchemaException or IOException or UnauthorizedAccessException)
                {
                    errors[path] = e.Message;
                }
            }

            madeProgress = files.Count > parsedFiles.Count;
        }

        foreach (var path in pendingPaths)
        {
            log.Error(Finding.InvalidSchema, path, errors[path], FindErrorLineNumber(path, errors[path]));
        }

        return files;
    }

    public static string GetRelativeName(string folder, string path) =>
        System.IO.Path.GetRelativePath(folder, path).Replace('\\', '/');

    /// <returns>Null if the file extension is not that of a schema.</returns>
    public static SchemaFormat? DetectFormat(string path) => System.IO.Path.GetExtension(path).ToUpperInvariant() switch
    {
        ".AVSC" => SchemaFormat.Avro,
        ".PROTO" => SchemaFormat.Protobuf,
        ".JSON" => SchemaFormat.Json,
        _ => null,
    };

    /// <param name="place">A path within the schema, in the notation of a registry's error messages.</param>
    /// <returns>The one-based line number.</returns>
    public int FindLineNumber(string place) =>
        (SchemaLocator.FindLine(Schema.Format == SchemaFormat.Protobuf, Text, place) ?? 0) + 1;

    private static SchemaFile ParseFile(string path, string name, List<SchemaFile> parsedFiles, bool isReleased)
    {
        var format = DetectFormat(path)
            ?? throw new InvalidSchemaException("The name of a schema's file ends in .avsc, .proto or .json.");
        var text = ReadNormalizedText(path);
        var references = parsedFiles
            .Where(file => file.Schema.Format == format)
            .Select(file => new ReferencedSchema(file.GetReferenceName(path), file.Text, []))
            .ToList();
        var schema = ParsedSchema.Parse(format, text, references, isReleased);
        if (format == SchemaFormat.Avro)
        {
            // Serializers register an Avro schema with all its types written out.
            schema = ParsedSchema.Parse(format, schema.TextAs("resolved"), null, isReleased);
        }

        return new SchemaFile(path, name, text, schema);
    }

    /// <summary>A JSON Schema refers to files relative to its own folder, and a .proto file to the root.</summary>
    private string GetReferenceName(string referringPath)
    {
        if (Schema.Format == SchemaFormat.Json)
        {
            return GetRelativeName(System.IO.Path.GetDirectoryName(referringPath)!, Path);
        }

        return Name;
    }

    // Line endings differ between checkouts of the same file, and mean nothing in any format.
    private static string ReadNormalizedText(string path) =>
        SchemaText.Decode(File.ReadAllBytes(path)).ReplaceLineEndings("\n");

    private static int FindErrorLineNumber(string path, string error)
    {
        var location = PlaceInError().Match(error);
        if (!location.Success)
        {
            return 1;
        }

        if (location.Groups["line"].Success)
        {
            return int.Parse(location.Groups["line"].ValueSpan, CultureInfo.InvariantCulture);
        }

        var isProtobuf = DetectFormat(path) == SchemaFormat.Protobuf;
        var lineIndex = SchemaLocator.FindLine(isProtobuf, ReadNormalizedText(path), location.Groups["path"].Value)
            ?? 0;
        return lineIndex + 1;
    }

    /// <summary>Matches the location that starts an error message: "Line 12", or a path such as "#/fields/0".</summary>
    [GeneratedRegex(@"^(?:Line (?<line>[0-9]{1,9})|(?<path>#?/[^\s:]*))")]
    private static partial Regex PlaceInError();
}
