using BenchmarkDotNet.Columns;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Running;
using Milena.Benchmarks;
using Milena.Benchmarks.EventStore;
using Milena.Benchmarks.Nexmark;

if (args is [SqlQueries.Name, var server])
{
    await SqlQueries.RunAsync(server);
    return;
}

if (args is [SqlScans.Name, .. var size])
{
    Environment.ExitCode = await SqlScans.RunAsync(size) ? 0 : 1;
    return;
}

if (args is [SqlState.Name, .. var rows])
{
    Environment.ExitCode = await SqlState.RunAsync(rows);
    return;
}

if (args is [EventStoreComparison.Name, .. var sizes])
{
    Environment.ExitCode = await EventStoreComparison.RunAsync(sizes);
    return;
}

if (args is [NexmarkComparison.Name, .. var choices])
{
    Environment.ExitCode = await NexmarkComparison.RunAsync(choices);
    return;
}

if (args is [HttpServices.Name, .. var arguments])
{
    await HttpServices.RunAsync(arguments);
    return;
}

if (args is [HttpServices.EmptyEndpoint, var port])
{
    await HttpServices.ServeEmptyAsync(port);
    return;
}

if (args is [Isolation.Name, .. var options])
{
    Environment.ExitCode = await Isolation.RunAsync(options) ? 0 : 1;
    return;
}

if (args is [Soak.Name, .. var load])
{
    Environment.ExitCode = await Soak.RunAsync(load);
    return;
}

if (args is [ScheduleLateness.Name, .. var counts])
{
    Environment.ExitCode = await ScheduleLateness.RunAsync(counts);
    return;
}

if (args is [TieredReads.Name, .. var store])
{
    await TieredReads.RunAsync(store);
    return;
}

// Options are BenchmarkDotNet's; see the README for those that matter here.
var config = DefaultConfig.Instance.AddColumn(new ThroughputColumn()).HideColumns(Column.Error);
BenchmarkSwitcher.FromAssembly(typeof(ThroughputColumn).Assembly).Run(args, config);
