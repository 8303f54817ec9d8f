using Milena.Schemas;
using Milena.TextFiles;

namespace Milena.Cli.SchemaFiles;

/// <summary>Checks a schema against earlier versions in files, without a registry. Meant for builds.</summary>
public sealed class SchemaCompareCommand : ICommand
{
    public string Name => "schema compare";

    public string Summary => "check a schema against earlier files, without a registry";

    public string Help => """
        FILE EARLIER... [options]

        Tells whether the schema in FILE is compatible with each of the EARLIER files. Prints one line for each problem.

          --level backward|forward|full    FILE reads their data, they read its data, or both (default: backward)
          --type avro|json|protobuf        (default: as each file's name and content say)
          --reference NAME=FILE            a schema that the files refer to; one option for each, after those that it needs itself

        Exit code: 0 it is compatible, 1 it is not, 2 the arguments are wrong or a file is no schema.
        """;

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, "--level", "--type", "--reference");
        if (options.Words is not [var path, _, ..])
        {
            throw new CommandException("Name the new schema's FILE, and then at least one EARLIER file.");
        }

        bool[] directions = options.Find("--level")?.ToUpperInvariant() switch
        {
            null or "BACKWARD" => [false],
            "FORWARD" => [true],
            "FULL" => [false, true],
            var other => throw new CommandException(
                $"--level takes backward, forward or full, not '{options.Find("--level")}'.{Hints.For(other, "backward", "forward", "full")}"),
        };
        var references = new List<ReferencedSchema>();
        foreach (var reference in options.All("--reference"))
        {
            references.Add(reference.Split('=', 2) is [[_, ..] name, [_, ..] file]
                ? new ReferencedSchema(name, Read(file), [.. references])
                : throw new CommandException($"--reference takes NAME=FILE, such as com.acme.Address=address.avsc, not '{reference}'."));
        }

        var schema = Parse(path);
        var problems = options.Words.Skip(1).SelectMany(earlier => directions.SelectMany(isForward =>
            Incompatibility.Read(isForward
                    ? Parse(earlier).FindProblemsReading(schema, new ReadingCheck(ReaderIsOlder: true))
                    : schema.FindProblemsReading(Parse(earlier)))
                .Select(problem => $"{(isForward ? earlier : path)} cannot read data of {(isForward ? path : earlier)}: {problem.Reason}"))).ToList();
        foreach (var line in problems.DefaultIfEmpty($"{path}: compatible"))
        {
            await terminal.Output.WriteLineAsync(line);
        }

        return problems.Count == 0 ? ExitCodes.Success : ExitCodes.Failure;

        string Read(string file) => UserFiles.ReadText(file, Comments.Json, terminal.Errors.WriteLine);

        ParsedSchema Parse(string file)
        {
            var text = Read(file);
            try
            {
                var format = options.Find("--type") is { } type ? SchemaFile.Parse(type) : SchemaFile.FormatOf(file, text);
                return ParsedSchema.Parse(format, text, references);
            }
            catch (InvalidSchemaException e)
            {
                throw new CommandException($"{file} is no valid schema: {e.Message}");
            }
        }
    }
}
