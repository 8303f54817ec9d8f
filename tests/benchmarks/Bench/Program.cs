using System.Net.Sockets;
using System.Runtime.InteropServices;
using Confluent.Kafka;
using Milena.Bench;
using Milena.Bench.Compare;
using Milena.Bench.Groups;
using Milena.Bench.Idle;
using Milena.Bench.Large;
using Milena.Bench.Raw;
using Milena.Client;

if (args is [FloorServer.Command, var folder, var port])
{
    new FloorServer(folder).Serve(int.Parse(port, null));
}

try
{
    using var stop = new CancellationTokenSource();
    using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, StopOrderly);
    using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, StopOrderly);
    NativeClient.Load();
    if (args is ["compare", .. var arguments])
    {
        CompareCommand.Run(arguments, stop.Token);
        return 0;
    }

    var options = BenchOptions.Parse(args);
    if (options.Command == Command.Help)
    {
        Console.WriteLine(BenchOptions.Help);
        return 0;
    }

    await (options.Command is Command.Idle or Command.Large
        ? MeasureOwnNodesAsync(options, stop.Token)
        : LoadBrokerAsync(options, stop.Token));
    return 0;

    // Cancel instead of exiting, so that the benchmark can delete its topics and stop its nodes.
    void StopOrderly(PosixSignalContext signal)
    {
        signal.Cancel = true;
        stop.Cancel();
    }
}
catch (BenchException error)
{
    await Console.Error.WriteLineAsync($"bench: {error.Message}");
    return error.ExitCode;
}
catch (ClientException error)
{
    await Console.Error.WriteLineAsync($"bench: {error.Message}");
    return BenchException.Failed;
}
catch (OperationCanceledException)
{
    await Console.Error.WriteLineAsync("bench: Stopped; its topics are deleted.");
    return BenchException.Failed;
}
catch (KafkaException error)
{
    await Console.Error.WriteLineAsync($"bench: {error.Error.Reason}");
    return BenchException.Failed;
}

static async Task LoadBrokerAsync(BenchOptions options, CancellationToken stop)
{
    if (options.Command == Command.Clients)
    {
        await ClientComparison.RunAsync(options, Console.Out, stop);
        return;
    }

    using var broker = await Broker.ConnectAsync(options);
    if (options.Command == Command.Groups)
    {
        await new Rebalances(options, broker, stop).RunAsync(Console.Out);
        return;
    }

    var results = new List<RunResult>();
    var table = new TableReport(Console.Out);
    if (!options.Json)
    {
        table.Begin(options);
    }

    await new Suite(options, broker, options.Json ? results.Add : table.Add, stop).RunAsync();
    if (options.Json)
    {
        Console.WriteLine(JsonReport.Write(options, results));
    }
}

static async Task MeasureOwnNodesAsync(BenchOptions options, CancellationToken stop)
{
    try
    {
        await (options.Command == Command.Idle
            ? CheckIdleNodesAsync(options, stop)
            : new LargeClusterRun(options, Console.Out, stop).RunAsync());
    }
    catch (Exception error)
        when (error is TimeoutException or InvalidOperationException or IOException or SocketException)
    {
        throw new BenchException(
            $"The nodes are not as they should be: {Broker.OneLine(error.Message)}", BenchException.Failed);
    }
}

static async Task CheckIdleNodesAsync(BenchOptions options, CancellationToken stop)
{
    var results = new List<IdleResult>();
    var table = new IdleTable(Console.Out);
    if (!options.Json)
    {
        table.Begin(options);
    }

    await new IdleRuns(options, options.Json ? results.Add : table.Add, stop).RunAsync();
    if (options.Json)
    {
        Console.WriteLine(IdleJson.Write(options, results));
    }
}
