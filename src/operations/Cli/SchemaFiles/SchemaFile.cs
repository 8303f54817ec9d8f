using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Platform.Text;
using Milena.Schemas;

namespace Milena.Cli.SchemaFiles;

/// <summary>A schema read from a file, in the form that a registry expects.</summary>
internal sealed record SchemaFile(
    string Path, SchemaFormat Format, string Text, IReadOnlyList<SchemaReference> References)
{
    public static readonly string[] Options = ["--subject", "--registry", "--config", "--type", "--reference"];

    /// <summary>The help text for the options shared by the commands that take a schema file.</summary>
    public const string OptionsHelp = """
          --subject NAME                   such as orders-value, for the values of the topic orders
          --registry URL                   (default: http://127.0.0.1:8081)
          --config FILE                    settings with credentials, such as basic.auth.user.info=NAME:PASSWORD
          --type avro|json|protobuf        (default: as the file's name and content say)
          --reference NAME=SUBJECT:VERSION a schema that the file refers to; one option for each
        """;

    /// <summary>The Avro type names that JSON Schema does not have.</summary>
    private static readonly string[] AvroTypes =
        ["record", "error", "enum", "fixed", "map", "int", "long", "float", "double", "bytes"];

    /// <exception cref="CommandException">The file cannot be read, or an option is wrong.</exception>
    public static SchemaFile Read(Arguments arguments)
    {
        var path = arguments.TheWord("FILE");
        // Normalize line endings: they differ between checkouts of the same file, and mean nothing in any schema
        // format.
        var text = UserFiles.ReadText(path).ReplaceLineEndings("\n");
        var format = arguments.Find("--type") is { } type ? ParseFormat(type) : DetectFormat(path, text);
        return new SchemaFile(path, format, text, [.. arguments.All("--reference").Select(ParseReference)]);
    }

    /// <summary>Builds the request body for registering or checking the schema.</summary>
    public JsonObject ToJson()
    {
        var body = new JsonObject { ["schema"] = Text, ["schemaType"] = Format.ToString().ToUpperInvariant() };
        if (References.Count > 0)
        {
            body["references"] = new JsonArray(
                [.. References.Select(reference =>
                    new JsonObject
                    {
                        ["name"] = reference.Name,
                        ["subject"] = reference.Subject,
                        ["version"] = reference.Version,
                    })]);
        }

        return body;
    }

    internal static SchemaFormat DetectFormat(string path, string text) =>
        System.IO.Path.GetExtension(path).ToUpperInvariant() switch
        {
            ".AVSC" => SchemaFormat.Avro,
            ".PROTO" => SchemaFormat.Protobuf,
            _ when Comments.Json.Blank(text).TrimStart() is ['{' or '[' or '"', ..] json =>
                DetectAvroOrJsonSchema(json),
            _ => SchemaFormat.Protobuf,
        };

    private static SchemaFormat DetectAvroOrJsonSchema(string text)
    {
        try
        {
            using var json = JsonDocument.Parse(text);
            if (json.RootElement.ValueKind != JsonValueKind.Object)
            {
                return SchemaFormat.Avro;
            }

            var hasAvroType = json.RootElement.TryGetProperty("type", out var type)
                && type.ValueKind == JsonValueKind.String
                && AvroTypes.Contains(type.GetString());
            return hasAvroType ? SchemaFormat.Avro : SchemaFormat.Json;
        }
        catch (JsonException)
        {
            // Send it as JSON Schema, and let the registry report the syntax error.
            return SchemaFormat.Json;
        }
    }

    internal static SchemaFormat ParseFormat(string type)
    {
        if (!Enum.TryParse<SchemaFormat>(type, ignoreCase: true, out var format)
            || !Enum.IsDefined(format)
            || char.IsDigit(type[0]))
        {
            throw new CommandException(
                $"'{type}' is no type of schema. --type takes avro, json or protobuf.{Hints.For(type, "avro", "json", "protobuf")}");
        }

        return format;
    }

    private static SchemaReference ParseReference(string text)
    {
        // Split at the first equals sign and the last colon: a name may be a URL, and a subject may begin with its
        // context.
        var equals = text.IndexOf('=');
        var colon = text.LastIndexOf(':');
        var hasNameAndSubject = equals > 0 && colon > equals + 1;
        if (!hasNameAndSubject
            || !int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var version)
            || version <= 0)
        {
            throw new CommandException(
                $"--reference takes NAME=SUBJECT:VERSION, such as com.acme.Address=address:1, not '{text}'.");
        }

        return new SchemaReference(text[..equals], text[(equals + 1)..colon], version);
    }
}
