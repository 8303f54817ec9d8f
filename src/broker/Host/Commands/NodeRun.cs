using System.Runtime.InteropServices;
using Milena.Host.Configuration;
using Milena.Host.Health;
using Milena.Host.Telemetry;
using Milena.Platform;

namespace Milena.Host.Commands;

/// <summary>A node in this process, which runs until it is asked to stop.</summary>
public static class NodeRun
{
    /// <summary>A node that has started and is ready for clients.</summary>
    /// <param name="Health">The address of the health endpoints; null if they are off.</param>
    /// <param name="IsFirst">False when the node has started again within its process.</param>
    public sealed record Served(MilenaNode Node, NodeConfiguration Configuration, Uri? Health, bool IsFirst);

    /// <param name="serve">
    /// Called each time the node becomes ready. The returned object is disposed before the node is.
    /// </param>
    /// <param name="stopping">Stops the node, as SIGINT, SIGTERM and SIGHUP do.</param>
    /// <returns>The program's exit code.</returns>
    /// <exception cref="StartupException">The node could not be started.</exception>
    public static async Task<int> RunAsync(
        NodeConfiguration configuration,
        Terminal terminal,
        Func<Served, CancellationToken, Task<IAsyncDisposable?>> serve,
        CancellationToken stopping = default)
    {
        configuration.Heap?.LimitBroker();
        FixedThreadPool.Start();
        NativeHeap.StopKeepingLargeBlocks();
        if (configuration is { Remote: null, Addresses.Count: > 0 })
        {
            ServicePriority.Lower();
        }

        var hasServed = false;
        using var telemetry = TelemetryExport.Start(configuration);
        using var logs = new StandardErrorLogs(
            configuration.Logging.Level, TimeProvider.System, configuration.Logging.Format, telemetry?.Logs);
        configuration.Logging.ApplyTo(logs.Levels);
        using var exportFailureListener = telemetry is null
            ? null
            : new ExportFailureListener(logs.CreateLogger(NodeLog.Category));
        try
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            void OnStopSignal(PosixSignalContext signal)
            {
                signal.Cancel = true;
                stop.Cancel();
            }

            using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnStopSignal);
            using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnStopSignal);

            // A terminal sends it when it closes. Under nohup, .NET leaves it ignored.
            using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnStopSignal);
            using var descriptors = new DescriptorGuard(logs.CreateLogger(NodeLog.Category), stop.Token);
            var network = new AddressWait(configuration.Wait, logs.CreateLogger(NodeLog.Category), TimeProvider.System);
            await using var health =
                await network.RetryAsync(() => StartHealthEndpointsAsync(configuration, logs), stop.Token);
            health?.Wait = configuration.Wait;
            var starter = new NodeStarter(configuration, logs);
            while (true)
            {
                health?.Node = null;
                health?.Metrics = null;
                await using var node = await network.RetryAsync(() => starter.StartNodeAsync(stop.Token), stop.Token);
                health?.Node = node.Health;
                health?.Metrics = node.Metrics;
                using var metricsExport = telemetry is null ? null : await telemetry.MeasureAsync(node.Metrics);
                await using var attachment = await ServeIfRunningAsync(node, health, stop.Token);
                var stopped = Task.Delay(Timeout.Infinite, stop.Token);
                if (await Task.WhenAny(stopped, node.Ended) == stopped)
                {
                    return ExitCodes.Success;
                }

                var exit = await node.Ended;
                if (!exit.StartAgain)
                {
                    await ReportExitReasonAsync(exit.Reason);
                    return exit.IsMisconfigured ? ExitCodes.Usage : ExitCodes.Failure;
                }

                NodeLog.StartsAgain(logs.CreateLogger(NodeLog.Category), exit.Reason);
            }
        }
        catch (OperationCanceledException)
        {
            return ExitCodes.Success;
        }
        catch (StartupException e) when (hasServed || AddressWait.MayPass(e))
        {
            // The configuration has worked before, or may work once the network is up. So a restart can help.
            await ReportExitReasonAsync(e.Message);
            return ExitCodes.Failure;
        }
        catch (StartupException e) when (configuration.Logging.Format == LogFormat.Json)
        {
            await ReportExitReasonAsync(e.Message);
            return ExitCodes.Usage;
        }

        async Task<IAsyncDisposable?> ServeIfRunningAsync(
            MilenaNode node, HealthEndpoints? health, CancellationToken token)
        {
            if (node.Ended.IsCompleted)
            {
                return null;
            }

            var isFirst = !hasServed;
            hasServed = true;
            return await serve(new Served(node, configuration, health?.Address, isFirst), token);
        }

        Task ReportExitReasonAsync(string reason)
        {
            if (configuration.Logging.Format == LogFormat.Text)
            {
                return terminal.Errors.WriteLineAsync($"milena: {reason}");
            }

            NodeLog.Ends(logs.CreateLogger(NodeLog.Category), reason);
            return Task.CompletedTask;
        }
    }

    /// <returns>Null if the node has no address for metrics and health.</returns>
    private static async Task<HealthEndpoints?> StartHealthEndpointsAsync(
        NodeConfiguration configuration, StandardErrorLogs logs)
    {
        if (configuration.MetricsListen is not { } address)
        {
            return null;
        }

        return await HealthEndpoints.StartAsync(address, configuration, logs);
    }
}
