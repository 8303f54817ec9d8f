using System.CommandLine;
using System.Text.Json.Nodes;
using Milena.Cli.Services;

namespace Milena.Cli.SchemaFiles;

/// <summary>Registers a schema from a file.</summary>
public sealed class SchemaRegisterCommand : ICommand
{
    public string Name => "schema register";

    public string Summary => "register a schema";

    public string Help => $"""
        FILE --subject NAME [options]

        Makes the schema in FILE the newest version of a subject, unless the subject has it already. Prints the schema's id.

        {SchemaFile.OptionsHelp}

        Exit code: 0 it is registered, 1 the registry refuses it, 2 the arguments are wrong, 3 the registry does not respond.
        """;

    public IReadOnlyList<Option> Options => CommandOptions.WithValues(SchemaFile.Options);

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var file = SchemaFile.Read(options);
        var subject = options.Get("--subject");
        var settings = ClientSettings.Read(options.Find("--config"), terminal.Errors.WriteLine);
        using var registry = new ServiceClient(Service.Registry, options.Find("--registry"), terminal, settings);
        var response = JsonNode.Parse(
            await registry.RequestAsync($"subjects/{Uri.EscapeDataString(subject)}/versions", file.ToJson()))!;
        await terminal.Output.WriteLineAsync($"{response["id"]}");
        return ExitCodes.Success;
    }
}
