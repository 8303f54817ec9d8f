using Microsoft.Extensions.Logging;
using Milena.Cli.Plugins;
using Milena.Cli.SchemaFiles;
using Milena.Cli.Sql;
using Milena.Cli.Sql.Migrations;
using Milena.Connect.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Operations.Modules;

/// <summary>
/// Provides the schema file, plug-in and SQL commands. The plug-in commands require <see cref="ConnectModule"/>.
/// </summary>
public sealed class CommandsModule : NodeModule
{
    public override IEnumerable<ICommand> CreateCommands(IReadOnlyList<NodeModule> modules) =>
    [
        new SchemaCheckCommand(),
        new SchemaRegisterCommand(),
        new SchemaGetCommand(),
        new SchemaCompareCommand(),
        new SchemaDeriveCommand(),
        .. modules.OfType<ConnectModule>().SelectMany(connect => CreatePluginCommands(connect, modules)),
        // The shortest name comes last, because it would also match the other SQL commands.
        new SqlTestCommand(),
        new SqlMigrationsCommand(),
        new SqlCommand(),
    ];

    private static ICommand[] CreatePluginCommands(ConnectModule connect, IReadOnlyList<NodeModule> modules)
    {
        var host = new PluginHost(
            connect.LoadBuiltIn,
            SettingValues.Paths,
            arguments =>
                NodeConfiguration.Load(CommandLine.Parse(modules, arguments)).SettingsOf<ConnectSettings>().PluginPath,
            () => new StandardErrorLogs(LogLevel.Warning, TimeProvider.System));
        return
        [
            new ConnectSearchCommand(host),
            new ConnectInstallCommand(host),
            new ConnectRemoveCommand(host),
            new ConnectListCommand(host),
            new ConnectPreviewCommand(host),
            new ConnectStandaloneCommand(host, () => new StandardErrorLogs(LogLevel.Trace, TimeProvider.System)),
        ];
    }
}
