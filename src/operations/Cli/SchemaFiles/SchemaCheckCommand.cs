using System.CommandLine;
using System.Text.Json.Nodes;
using Milena.Cli.Services;
using Milena.Schemas;

namespace Milena.Cli.SchemaFiles;

/// <summary>Checks whether a schema could be registered, without registering it. Meant for builds.</summary>
public sealed class SchemaCheckCommand : ICommand
{
    public string Name => "schema check";

    public string Summary => "tell whether a schema could be registered; for builds";

    public string Help => $"""
        FILE --subject NAME [options]

        Asks a schema registry whether the schema in FILE is valid and compatible with the versions of a subject. Registers nothing.

        {SchemaFile.OptionsHelp}

        Exit code: 0 it could be registered, 1 it could not, 2 the arguments are wrong, 3 the registry does not respond.
        """;

    public IReadOnlyList<Option> Options => CommandOptions.WithValues(SchemaFile.Options);

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var file = SchemaFile.Read(options);
        var subject = options.Get("--subject");
        var settings = ClientSettings.Read(options.Find("--config"), terminal.Errors.WriteLine);
        using var registry = new ServiceClient(Service.Registry, options.Find("--registry"), terminal, settings);
        IReadOnlyList<string> problems;
        try
        {
            var path = $"compatibility/subjects/{Uri.EscapeDataString(subject)}/versions?verbose=true&warnings=true";
            var response = JsonNode.Parse(await registry.RequestAsync(path, file.ToJson()))!;
            foreach (var warning in response["warnings"] as JsonArray ?? [])
            {
                await terminal.Errors.WriteLineAsync($"milena: warning: {file.Path}: {warning}");
            }

            if ((bool?)response["is_compatible"] == true)
            {
                await terminal.Output.WriteLineAsync($"{file.Path}: could be registered under {subject}");
                return ExitCodes.Success;
            }

            problems = [.. response["messages"]?.AsArray().Select(message => (string?)message).OfType<string>() ?? []];
        }
        catch (RejectedException e)
        {
            problems = [e.Message];
        }

        var reasons = Incompatibility.Read(problems).Select(problem => problem.Reason);
        foreach (var line in reasons.DefaultIfEmpty("incompatible, and the registry does not say why"))
        {
            await terminal.Output.WriteLineAsync($"{file.Path}: {line}");
        }

        await terminal.Errors.WriteLineAsync($"milena: {file.Path} cannot be registered under {subject}.");
        return ExitCodes.Failure;
    }
}
