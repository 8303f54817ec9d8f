using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Milena.Cli.Services;

namespace Milena.Cli.SchemaFiles;

/// <summary>Checks whether a schema could be registered, without registering it. Meant for builds.</summary>
public sealed partial class SchemaCheckCommand : ICommand
{
    public string Name => "schema check";

    public string Summary => "tell whether a schema could be registered; for builds";

    public string Help => $"""
        FILE --subject NAME [options]

        Asks a schema registry whether the schema in FILE is valid and compatible with the versions of a subject. Registers nothing.

        {SchemaFile.OptionsHelp}

        Exit code: 0 it could be registered, 1 it could not, 2 the arguments are wrong, 3 the registry does not answer.
        """;

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, SchemaFile.Options);
        var file = SchemaFile.Read(options, terminal);
        var subject = options.Get("--subject");
        var settings = ClientSettings.Read(options.Find("--config"), terminal.Errors.WriteLine);
        using var registry = new ServiceClient(Service.Registry, options.Find("--registry"), terminal, settings);
        IReadOnlyList<string> problems;
        try
        {
            var answer = JsonNode.Parse(
                await registry.AskAsync($"compatibility/subjects/{Uri.EscapeDataString(subject)}/versions?verbose=true", file.ToJson()))!;
            if ((bool?)answer["is_compatible"] == true)
            {
                await terminal.Output.WriteLineAsync($"{file.Path}: could be registered under {subject}");
                return ExitCodes.Success;
            }

            problems = [.. answer["messages"]?.AsArray().Select(message => (string?)message).OfType<string>() ?? []];
        }
        catch (RefusedException e)
        {
            problems = [e.Message];
        }

        foreach (var line in Describe(problems))
        {
            await terminal.Output.WriteLineAsync($"{file.Path}: {line}");
        }

        await terminal.Errors.WriteLineAsync($"milena: {file.Path} cannot be registered under {subject}.");
        return ExitCodes.Failure;
    }

    /// <summary>
    /// Extracts the problems from a registry's messages. A problem has the form <c>{errorType:'...', description:'...', additionalInfo:'...'}</c>;
    /// notes on what was compared are skipped.
    /// </summary>
    internal static IEnumerable<string> Describe(IReadOnlyList<string> messages)
    {
        var problems = messages.Where(message => !Note().IsMatch(message)).Select(message => message.ReplaceLineEndings(" ")).ToList();
        if (problems.Count == 0)
        {
            return ["incompatible, and the registry does not say why"];
        }

        return problems.Select(message => Problem().Match(message) is { Success: true } match
            ? match.Groups["info"].Value is { Length: > 0 } info && !match.Groups["text"].Value.Contains(info, StringComparison.Ordinal)
                ? $"{match.Groups["text"].Value} ({info})"
                : match.Groups["text"].Value
            : message);
    }

    [GeneratedRegex(@"^\{(?:oldSchemaVersion|oldSchema|validateFields|compatibility): ")]
    private static partial Regex Note();

    [GeneratedRegex(@"description:'(?<text>.*?)'(?:, additionalInfo:'(?<info>.*)')?\}?$", RegexOptions.Singleline)]
    private static partial Regex Problem();
}
