using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Operations.Groups;
using Milena.Platform;

namespace Milena.Operations.Modules.Consoles;

/// <summary>Samples the lag of all groups for the console's charts, also while no page is open.</summary>
internal sealed partial class LagRecorder : IAsyncDisposable
{
    /// <summary>The pause after a round, as a multiple of its duration. Limits the load on a large cluster.</summary>
    private const int PauseFactor = 100;

    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(5);

    private readonly CancellationTokenSource _stopping = new();
    private readonly MilenaClient _client;
    private readonly Task _recording;

    /// <param name="client">Must see all groups and topics. The recorder disposes it.</param>
    public LagRecorder(MilenaClient client, ILogger log)
    {
        _client = client;
        _recording = SupervisedLoop.Restarts((error, pause) => LagNotSampled(log, pause, error))
            .WithBackoff(MinPause, MaxPause)
            .Start(RecordAsync, _stopping.Token);
    }

    public LagHistory History { get; } = new(TimeProvider.System);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _recording;
        await _client.DisposeAsync();
        _stopping.Dispose();
    }

    private async Task RecordAsync()
    {
        var stopping = _stopping.Token;
        while (true)
        {
            var began = Stopwatch.GetTimestamp();
            var groups = await _client.Admin.ListGroupsAsync(cancellation: stopping);
            var lags = await _client.LagOfGroupsAsync([.. groups.Select(group => group.Id)], cancellation: stopping);
            History.Record(lags.Values);
            var pause = Stopwatch.GetElapsedTime(began) * PauseFactor;
            await Task.Delay(TimeSpan.FromTicks(Math.Clamp(pause.Ticks, MinPause.Ticks, MaxPause.Ticks)), stopping);
        }
    }

    /// <remarks>No warning, because the health checks report coordinators that do not respond.</remarks>
    [LoggerMessage(
        Level = LogLevel.Debug, Message = "The lag of groups cannot be sampled; the console tries again in {Pause}")]
    private static partial void LagNotSampled(ILogger log, TimeSpan pause, Exception cause);
}
