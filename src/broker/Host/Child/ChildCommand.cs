using System.Runtime.InteropServices;
using System.Text;
using Milena.Host.Commands;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Host.Telemetry;
using Milena.Platform;

namespace Milena.Host.Child;

/// <summary>The program of the child process. Only a node starts it, so it is not among the commands.</summary>
public static class ChildCommand
{
    public const string Word = "child-services";

    /// <param name="arguments">The whole command line, which begins with <see cref="Word"/>.</param>
    /// <returns>The program's exit code.</returns>
    public static async Task<int> RunAsync(IReadOnlyList<NodeModule> modules, IReadOnlyList<string> arguments)
    {
        if (arguments is not [_, var build, var input, var output])
        {
            await Console.Error.WriteLineAsync(
                $"milena: Only a node runs {Word}. Start it with --set {NodeKeys.ChildProcess}=true.");
            return ExitCodes.Usage;
        }

        if (build != ChildProgram.BuildId)
        {
            return ChildProgram.OtherBuildExitCode;
        }

        ChildLifetime.YieldToParent();
        Console.SetError(new StreamWriter(Console.OpenStandardError(), new UTF8Encoding()) { AutoFlush = true });
        var parent = new ParentLink(input, output);
        try
        {
            await RunServicesAsync(modules, parent);
            return ExitCodes.Success;
        }
        catch (OperationCanceledException)
        {
            return ExitCodes.Success;
        }
        catch (EndOfStreamException)
        {
            // The parent has died before it sent the launch.
            return ExitCodes.Failure;
        }
        catch (StartupException e)
        {
            parent.Send(ProcessMessage.FromJson(MessageKind.StartFailed, e.Message));
            return ExitCodes.Usage;
        }
    }

    private static async Task RunServicesAsync(IReadOnlyList<NodeModule> modules, ParentLink parent)
    {
        // A terminal sends SIGINT and SIGHUP to both processes, and the parent then chooses the moment.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => signal.Cancel = true);
        using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal => signal.Cancel = true);
        var launch = parent.ReceiveLaunch();
        var commandLine = new CommandLine(modules, launch.ConfigFile, launch.Settings)
        {
            ConfigText = launch.ConfigText,
        };
        var configuration = NodeConfiguration.Load(commandLine).ForChild(launch.NodeId, launch.EarlierPorts);
        FixedThreadPool.Start();
        NativeHeap.StopKeepingLargeBlocks();
        using var telemetry = TelemetryExport.Start(configuration);
        using var logs = new StandardErrorLogs(
            configuration.Logging.Level, TimeProvider.System, configuration.Logging.Format, telemetry?.Logs);
        configuration.Logging.ApplyTo(logs.Levels);

        // Not disposed, because the parent's message may arrive until the process ends.
        var stop = new CancellationTokenSource();
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            stop.Cancel();
        });
        using var descriptors = new DescriptorGuard(logs.CreateLogger(NodeLog.Category), stop.Token);

        // The stop must not run on the pipe's thread, which has to keep the metadata current meanwhile.
        parent.Start(logs, () => _ = stop.CancelAsync());
        var broker = new ParentBroker(configuration, launch, parent, logs, TimeProvider.System);
        await using var node = await MilenaNode.StartInChildAsync(configuration, broker, logs, stop.Token);
        using var metricsExport = telemetry is null ? null : await telemetry.MeasureAsync(node.Metrics);
        parent.ReportStarted(node, logs);
        await Task.Delay(Timeout.Infinite, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
