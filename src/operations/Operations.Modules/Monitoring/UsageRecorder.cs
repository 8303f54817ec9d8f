using System.Diagnostics;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Milena.Host.Services;
using Milena.Operations.Usage;
using Milena.Platform;
using Milena.Replication;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>
/// Samples this broker's traffic, CPU time and memory, so that any console can chart them from the node's start.
/// </summary>
/// <remarks>Uses the system clock instead of the node's time provider, because CPU time is real time.</remarks>
internal sealed class UsageRecorder(TopicTraffic traffic, ILogger log) : INodeService
{
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private readonly CancellationTokenSource _stopping = new();
    private volatile UsageHistory _history = new(Environment.ProcessorCount, [TakeSample(traffic, TimeSpan.Zero)]);
    private Task _recording = Task.CompletedTask;

    public string Name => "usage";

    /// <summary>The history up to this moment.</summary>
    public UsageHistory ReadHistory() => _history.Add(TakeSample(traffic, Stopwatch.GetElapsedTime(_startedAt)));

    public ProcessFacts ReadProcess()
    {
        var history = ReadHistory();
        var version = typeof(UsageRecorder).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
        return new ProcessFacts(version, history.Uptime, history.Current);
    }

    public Task StartAsync(CancellationToken stopping)
    {
        _recording = SupervisedLoop.Restarts((error, pause) => ModuleLog.UsageFailed(log, pause, error))
            .Start(RecordAsync, _stopping.Token);
        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _recording;
        _stopping.Dispose();
    }

    private static UsageSample TakeSample(TopicTraffic traffic, TimeSpan uptime) => new(
        (long)uptime.TotalMilliseconds,
        traffic.RecordsIn.Value,
        traffic.BytesIn.Value,
        traffic.BytesOut.Value,
        (long)Environment.CpuUsage.TotalTime.TotalMilliseconds,
        Environment.WorkingSet);

    private async Task RecordAsync()
    {
        using var timer = new PeriodicTimer(UsageHistory.Interval);
        while (await timer.WaitForNextTickAsync(_stopping.Token))
        {
            _history = ReadHistory();
        }
    }
}
