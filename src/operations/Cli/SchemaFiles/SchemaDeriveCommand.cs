using System.CommandLine;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Cli.SchemaFiles;

/// <summary>Prints a schema that fits sample records.</summary>
public sealed class SchemaDeriveCommand : ICommand
{
    private static readonly JsonSerializerOptions OutputOptions = new()
    {
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public string Name => "schema derive";

    public string Summary => "print a schema that fits sample records in JSON";

    public string Help => """
        FILE [--type avro|json] [--name NAME]

        Prints a schema that fits all JSON objects in FILE, which follow each other, usually one on each line. A member that is null or missing
        in one of them becomes optional. The type is avro by default, and the record's name is Record.

        Exit code: 0 it is printed, 2 the arguments are wrong or no such schema fits the file.
        """;

    public IReadOnlyList<Option> Options => CommandOptions.WithValues("--type", "--name");

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var path = options.TheWord("FILE");
        var name = options.Find("--name") ?? "Record";
        var format = SchemaFile.ParseFormat(options.Find("--type") ?? "avro");
        if (format == SchemaFormat.Protobuf)
        {
            throw new CommandException("Only schemas of avro and json can be derived.");
        }

        try
        {
            var shape = ReadSamples(UserFiles.ReadText(path))
                ?? throw new CommandException(
                    $"{path} must hold JSON objects that follow each other, and nothing else.");
            var schema = format == SchemaFormat.Avro ? shape.ToAvro(name) : shape.ToJsonSchema(name);
            var text = schema.ToJsonString(OutputOptions);
            // Validate the result, because JSON property names may be illegal in Avro.
            ParsedSchema.Parse(format, text);
            await terminal.Output.WriteLineAsync(text);
            return ExitCodes.Success;
        }
        catch (Exception e) when (e is JsonException or InvalidSchemaException or InvalidOperationException)
        {
            throw new CommandException($"No schema can be derived from {path}: {e.Message}");
        }
    }

    /// <returns>Null if the text contains no JSON value, or if a top-level value is not an object.</returns>
    private static SampleShape? ReadSamples(string text)
    {
        SampleShape? shape = null;
        var reader = new Utf8JsonReader(
            Encoding.UTF8.GetBytes(text),
            new JsonReaderOptions { AllowMultipleValues = true, CommentHandling = JsonCommentHandling.Skip });
        while (reader.Read())
        {
            if (reader.TokenType != JsonTokenType.StartObject)
            {
                return null;
            }

            shape ??= new SampleShape();
            shape.Add(JsonElement.ParseValue(ref reader));
        }

        return shape;
    }
}
