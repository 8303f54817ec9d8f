using System.Runtime.InteropServices;
using Milena.Client;
using Milena.Faults;
using Milena.Faults.Mirrors;

const int Failed = 1;
const int ShownViolations = 30;
try
{
    var options = FaultsOptions.Parse(args);
    if (options.Help)
    {
        Console.WriteLine(FaultsOptions.HelpText);
        return 0;
    }

    using var stop = new CancellationTokenSource();
    using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, StopOrderly);
    using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, StopOrderly);
    if (options.Mirror is not null)
    {
        var violations = await MirrorTrials.RunAsync(options, Console.Out, stop.Token);
        Console.WriteLine(string.Join('\n', [.. violations.Take(ShownViolations), $"{violations.Count} violations"]));
        return violations.Count == 0 ? 0 : Failed;
    }

    Console.WriteLine(
        $"{options.Nodes} nodes, {options.Partitions} partitions and {options.IdlePartitions} idle ones, {options.Writers} writers, {options.Rate} records a second; seed {options.Seed}");
    var result = Campaign.Run(options, Console.Out, stop.Token);
    Report.Write(result, Console.Out);
    return result.Violations.Count == 0 ? 0 : Failed;

    // Cancel instead of exiting, so that nodes, disks, and network links are cleaned up.
    void StopOrderly(PosixSignalContext signal)
    {
        signal.Cancel = true;
        stop.Cancel();
    }
}
catch (FaultsException e)
{
    await Console.Error.WriteLineAsync($"faults: {e.Message}");
    return FaultsException.ExitCode;
}
catch (OperationCanceledException)
{
    await Console.Error.WriteLineAsync("faults: Stopped before the end; nothing was checked.");
    return Failed;
}
catch (Exception e) when (e is TimeoutException or InvalidDataException or InvalidOperationException or ClientException)
{
    await Console.Error.WriteLineAsync($"faults: {e.Message}");
    return Failed;
}
