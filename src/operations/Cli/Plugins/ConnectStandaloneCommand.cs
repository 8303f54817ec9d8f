using System.CommandLine;
using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json;
using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Cli.Services;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Cli.Plugins;

/// <summary>
/// Runs a standalone Connect worker, which has no worker group and no internal topics. It reads the same files as
/// Kafka's <c>connect-standalone</c>.
/// </summary>
/// <param name="openAllLogs">
/// Creates an unfiltered logger factory. The worker filters by level itself, because users can change levels at run
/// time.
/// </param>
public sealed class ConnectStandaloneCommand(PluginHost host, Func<ILoggerFactory> openAllLogs) : ConnectCommand(host)
{
    /// <summary>
    /// Akka's shutdown hook is off, because the command must stop the actor system only after the tasks have stored
    /// their offsets.
    /// </summary>
    private const string AkkaSettings = """
        akka.loglevel = WARNING
        akka.log-dead-letters = off
        akka.scheduler.tick-duration = 50ms
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        """;

    /// <summary>Stops the worker, as SIGINT and SIGTERM do.</summary>
    public CancellationToken Stopping { get; init; }

    public override string Name => "connect standalone";

    public override string Summary => "run connectors in this process, with their offsets in a file";

    public override string Help => """
        WORKER_FILE [CONNECTOR_FILE...] [--plugins FOLDER]

        Runs a worker by itself, until Ctrl+C or SIGTERM. It makes no topics of its own, and works with any Kafka-compatible cluster.
        WORKER_FILE has the properties of Kafka's standalone worker: bootstrap.servers, offset.storage.file.filename, listeners, converters.
        Each CONNECTOR_FILE has the settings of one connector, as properties or as JSON.

          --plugins FOLDER   where plug-ins lie: by default in the folders of plugin.path

        Exit code: 0 it was stopped, 1 a connector or the offset file is refused, 2 the arguments are wrong, 3 the cluster does not respond.
        """;

    public override IReadOnlyList<Option> Options => CommandOptions.WithValues(Plugins);

    private protected override async Task<int> WorkAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        if (options.Words.Count == 0)
        {
            throw new CommandException("WORKER_FILE is missing. Try --help behind the command");
        }

        var worker = WorkerFile.Read(options.Words[0], terminal.Errors.WriteLine);
        var connectors = options.Words.Skip(1)
            .Select(file => (file, ConnectorFile.ReadRequest(file, terminal.Errors.WriteLine)))
            .ToList();
        // Skip entries that are files: Kafka's plugin.path may list JAR files, and only folders are searched here.
        var folders = Host.ListOf(
            options.Find(Plugins) ?? worker.Options.Settings.GetValueOrDefault("plugin.path") ?? "")
            .Where(path => !File.Exists(path));
        worker = worker with
        {
            Options = worker.Options with
            {
                Plugins = Host.BuiltIn(),
                PluginPath = [.. folders],
                LogLevel = LogLevel.Information,
            }
        };

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Stopping);
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, HandleStopSignal);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, HandleStopSignal);
        try
        {
            await RunWorkerAsync(worker, connectors, terminal, stop.Token);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            throw ErrorText.CreateStoppedError();
        }

        return ExitCodes.Success;

        void HandleStopSignal(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    private async Task RunWorkerAsync(
        WorkerFile worker,
        List<(string File, JsonElement Request)> connectors,
        Terminal terminal,
        CancellationToken stopping)
    {
        using var logs = openAllLogs();
        using var clientLogs = Host.OpenLogs();
        await using var client = CreateClient(worker.Client, clientLogs);
        await client.Admin.DescribeClusterAsync(cancellation: stopping);
        var system = ActorSystem.Create("connect", AkkaSettings);
        try
        {
            await using var server = await BindRestServerAsync(worker, logs);
            server.Open(client, schemas: null, system);
            if (!IPAddress.IsLoopback(worker.Listen.Address))
            {
                await terminal.Errors.WriteLineAsync(
                    $"milena: Without authentication, every client at {worker.Listen} can run connectors. "
                    + "To close it, set listeners=http://127.0.0.1:PORT.");
            }

            foreach (var (file, request) in connectors)
            {
                await CreateConnectorAsync(server, file, request, stopping);
            }

            await terminal.Output.WriteLineAsync($"The worker runs. Its REST interface is at {server.Address}");
            await Task.Delay(Timeout.Infinite, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            await system.Terminate();
        }
    }

    private static MilenaClient CreateClient(ClientSettings settings, ILoggerFactory logs)
    {
        try
        {
            return MilenaClient.Connect(
                settings.Servers ?? SharedOptions.DefaultServer,
                new ClientOptions { ClientId = "connect", Security = settings.Security, Logs = logs });
        }
        catch (FormatException e)
        {
            throw new CommandException($"bootstrap.servers: {e.Message}");
        }
    }

    private static async Task<ConnectServer> BindRestServerAsync(WorkerFile worker, ILoggerFactory logs)
    {
        try
        {
            return await ConnectServer.BindAsync(worker.Listen, worker.Options, logs);
        }
        catch (IOException e)
        {
            throw new CommandException(
                $"Cannot listen on {worker.Listen}: {e.Message.TrimEnd('.')}. Choose another address in the worker's file: "
                + "listeners=http://127.0.0.1:PORT.");
        }
    }

    private static async Task CreateConnectorAsync(
        ConnectServer server, string file, JsonElement request, CancellationToken stopping)
    {
        try
        {
            await server.CreateConnectorAsync(request, stopping);
        }
        catch (ConfigException e)
        {
            throw new ConfigException($"{file} is refused: {e.Message}", e);
        }
    }
}
