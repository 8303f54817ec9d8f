using System.CommandLine;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host.Commands;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Operations.Modules.Consoles;
using Milena.Sql.Modules;

namespace Milena.Operations.Modules.Demo;

/// <summary>Runs a node with sample data that flows through all of its services.</summary>
internal sealed class DemoCommand(IReadOnlyList<NodeModule> modules) : ICommand
{
    public string Name => "demo";

    public string Summary => "run a node that is full of sample data, to look around";

    public string Help => """
        [options]

        Starts a node and fills it: widgets, orders and sensors come in through connectors, SQL filters, counts and joins them, a connector writes results into a file,
        and one group of consumers is too slow. Ctrl+C ends it.

        It takes the options of milena start. Without --data, its folder is a temporary one, which is deleted at the end.
        """;

    public IReadOnlyList<Option> Options => CommandLine.CreateOptions(modules);

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var commandLine = CommandLine.Parse(modules, arguments);
        // The user's settings come later in the list, so they override these.
        commandLine = commandLine with
        {
            Settings =
            [
                KeyValuePair.Create(NodeKeys.LogLevel, "warning"),
                KeyValuePair.Create(NodeKeys.AcceptableLoss, "60000"),
                .. commandLine.Settings,
            ],
        };
        var hasDataFolder = commandLine.Settings.Any(
            setting => setting.Key is NodeKeys.Data or "log.dirs" or "log.dir");
        var temporaryFolder = hasDataFolder ? null : Directory.CreateTempSubdirectory("milena-demo-");
        try
        {
            if (temporaryFolder is not null)
            {
                var dataSetting = KeyValuePair.Create(NodeKeys.Data, temporaryFolder.FullName);
                commandLine = commandLine with { Settings = [.. commandLine.Settings, dataSetting] };
            }

            var configuration = NodeConfiguration.Load(commandLine);
            RequireServices(configuration);
            return await NodeRun.RunAsync(
                configuration,
                terminal,
                (served, cancellation) => StartSampleDataAsync(served, terminal, cancellation));
        }
        catch (Exception e)
            when (e is HttpRequestException or SqlClientException or ClientException or TimeoutException
                or DemoException)
        {
            await terminal.Errors.WriteLineAsync($"milena: the demo has failed: {e.Message}");
            return ExitCodes.Failure;
        }
        finally
        {
            temporaryFolder?.Delete(recursive: true);
        }
    }

    private static async Task<IAsyncDisposable?> StartSampleDataAsync(
        NodeRun.Served served, Terminal terminal, CancellationToken cancellation)
    {
        var node = served.Node;
        if (served.IsFirst)
        {
            var console = node.AddressOf(ConsoleModule.Port);
            await terminal.Output.WriteLineAsync(
                $"Milena's console: {console}{Environment.NewLine}Sample data is on its way.");
        }

        var (listener, port) = node.Bound[0];
        var files = Directory.CreateDirectory(ConnectModule.GetDefaultFolder(served.Configuration));
        var world = await DemoWorld.OpenAsync(
            new DemoLocations(
                listener.AdvertisedWith(port).ToString(),
                node.AddressOf(RegistryModule.Port)!,
                node.AddressOf(ConnectModule.Port)!,
                node.AddressOf(SqlModule.Port)!,
                files.FullName),
            cancellation);
        if (served.IsFirst)
        {
            await terminal.Output.WriteLineAsync(FormatTour(world));
        }

        return world;
    }

    private static void RequireServices(NodeConfiguration configuration)
    {
        ServicePort[] ports = [RegistryModule.Port, ConnectModule.Port, SqlModule.Port, ConsoleModule.Port];
        if (configuration.Remote is not null || ports.Any(port => configuration.AddressOf(port) is null))
        {
            throw new StartupException(
                "The demo shows a broker, the schema registry, connectors, SQL and the console: none of them can be off.");
        }

        if (configuration.Http.Authentication.Count > 0 || configuration.Http.HasTls)
        {
            throw new StartupException(
                $"The demo has no authentication for these services: leave out {NodeKeys.HttpAuthentication} and {NodeKeys.HttpTls}.");
        }
    }

    private static string FormatTour(DemoWorld world) => $"""

        What there is to see:
          flow            how everything is connected
          topics/widgets  widgets in JSON; orders are in Avro, sensors in Protobuf
          sql             streams and tables, and a place to ask: SELECT * FROM WIDGETS WHERE WEIGHT_G > 120;
          groups          the group {DemoWorld.SlowGroup}, which does not keep up with the orders
          connectors      where the data comes from, and the one that writes red widgets to {world.SinkFile}

        Kafka clients connect to {world.Address}. Ctrl+C ends the demo.
        """;
}
