using System.Collections;
using Microsoft.Extensions.Logging;
using Milena.Cli.Plugins;
using Milena.Cli.SchemaFiles;
using Milena.Cli.Sql;
using Milena.Cli.Sql.Migrations;
using Milena.Host.Commands.Demo;
using Milena.Host.Commands.Secure;
using Milena.Host.Configuration;
using Milena.Host.Services;

namespace Milena.Operations.Modules;

/// <summary>Finds the command that the user has typed, and runs it.</summary>
public static class CommandList
{
    private static readonly PluginHost Plugins = new(
        BuiltInConnectors.Load, NodeConfiguration.ListOf, PluginPathOf, () => new StandardErrorLogs(LogLevel.Warning, TimeProvider.System));

    private static readonly CommandTree Others = new(
    [
        new DemoCommand(), new SecureInitCommand(TimeProvider.System), new SecureRenewCommand(TimeProvider.System),
        new SchemaCheckCommand(), new SchemaRegisterCommand(), new SchemaGetCommand(), new SchemaCompareCommand(), new SchemaDeriveCommand(),
        new ConnectSearchCommand(Plugins), new ConnectInstallCommand(Plugins), new ConnectRemoveCommand(Plugins), new ConnectListCommand(Plugins),
        new ConnectPreviewCommand(Plugins), new ConnectStandaloneCommand(Plugins, () => new StandardErrorLogs(LogLevel.Trace, TimeProvider.System)),
        // The shortest name comes last, because it would also match the other SQL commands.
        new SqlTestCommand(), new SqlMigrationsCommand(), new SqlCommand(),
    ], new StartCommand());

    /// <param name="arguments">As the user typed them. Without a command they are those of <c>start</c>.</param>
    /// <returns>The program's exit code.</returns>
    public static async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        try
        {
            return await FindAndRunAsync(arguments, terminal);
        }
        catch (StartupException e)
        {
            await terminal.Errors.WriteLineAsync($"{CommandTree.Program}: {e.Message}");
            return ExitCodes.Usage;
        }
    }

    private static IReadOnlyList<string> PluginPathOf(string[] arguments)
    {
        var environment = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Select(one => KeyValuePair.Create((string)one.Key, (string?)one.Value ?? ""));
        return NodeConfiguration.Load(CommandLine.Parse(arguments), environment).PluginPath;
    }

    private static async Task<int> FindAndRunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        if (arguments is [var first, ..] && !first.StartsWith('-') && first is not (StartCommand.Word or "help"))
        {
            return await Others.RunAsync(arguments, terminal);
        }

        if (arguments is ["--version"])
        {
            await terminal.Output.WriteLineAsync($"{CommandTree.Program} {ProgramVersion.Text}");
            return ExitCodes.Success;
        }

        if (!CommandLine.Parse(arguments).WantsHelp)
        {
            return await new StartCommand().RunAsync(arguments, terminal);
        }

        await terminal.Output.WriteLineAsync($"{CommandLine.Help}{Environment.NewLine}{Environment.NewLine}{Others.List}");
        return ExitCodes.Success;
    }
}
