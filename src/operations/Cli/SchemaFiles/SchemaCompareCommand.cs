using System.CommandLine;
using Milena.Schemas;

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

    public IReadOnlyList<Option> Options => CommandOptions.WithValues("--level", "--type", "--reference");

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        if (options.Words is not [var path, _, ..])
        {
            throw new CommandException("Name the new schema's FILE, and then at least one EARLIER file.");
        }

        var (checksBackward, checksForward) = options.Find("--level")?.ToUpperInvariant() switch
        {
            null or "BACKWARD" => (true, false),
            "FORWARD" => (false, true),
            "FULL" => (true, true),
            var other => throw new CommandException(
                $"--level takes backward, forward or full, not '{options.Find("--level")}'.{Hints.For(other, "backward", "forward", "full")}"),
        };
        var references = new List<ReferencedSchema>();
        foreach (var reference in options.All("--reference"))
        {
            if (reference.Split('=', 2) is not [{ Length: > 0 } name, { Length: > 0 } file])
            {
                throw new CommandException(
                    $"--reference takes NAME=FILE, such as com.acme.Address=address.avsc, not '{reference}'.");
            }

            references.Add(new ReferencedSchema(name, UserFiles.ReadText(file), [.. references]));
        }

        var schema = ParseSchemaFile(path);
        List<string> problems = [];
        foreach (var earlierPath in options.Words.Skip(1))
        {
            var earlier = ParseSchemaFile(earlierPath);
            if (AvroUnitChanges.CreateWarning(earlier, earlierPath, schema) is { } warning)
            {
                await terminal.Errors.WriteLineAsync($"milena: warning: {path}: {warning}");
            }

            if (checksBackward)
            {
                var messages = schema.FindProblemsReading(earlier);
                problems.AddRange(FormatProblems(messages, readerPath: path, writerPath: earlierPath));
            }

            if (checksForward)
            {
                var messages = earlier.FindProblemsReading(schema, new ReadingCheck(ReaderIsOlder: true));
                problems.AddRange(FormatProblems(messages, readerPath: earlierPath, writerPath: path));
            }
        }

        foreach (var line in problems.DefaultIfEmpty($"{path}: compatible"))
        {
            await terminal.Output.WriteLineAsync(line);
        }

        return problems.Count == 0 ? ExitCodes.Success : ExitCodes.Failure;

        ParsedSchema ParseSchemaFile(string file)
        {
            var text = UserFiles.ReadText(file);
            try
            {
                var format = options.Find("--type") is { } type
                    ? SchemaFile.ParseFormat(type)
                    : SchemaFile.DetectFormat(file, text);
                return ParsedSchema.Parse(format, text, references);
            }
            catch (InvalidSchemaException e)
            {
                throw new CommandException($"{file} is no valid schema: {e.Message}");
            }
        }
    }

    private static IEnumerable<string> FormatProblems(
        IReadOnlyList<string> messages, string readerPath, string writerPath) =>
        Incompatibility.Read(messages)
            .Select(problem => $"{readerPath} cannot read data of {writerPath}: {problem.Reason}");
}
