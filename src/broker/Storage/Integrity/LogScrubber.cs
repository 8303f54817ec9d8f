using Microsoft.Extensions.Logging;
using Milena.Platform;

namespace Milena.Storage;

/// <param name="BytesPerSecond">0 switches the check off.</param>
/// <param name="Interval">The pause between two passes over all logs.</param>
public sealed record ScrubSettings(long BytesPerSecond, TimeSpan Interval)
{
    public static ScrubSettings Default { get; } = new(8 << 20, TimeSpan.FromHours(1));
}

/// <summary>
/// Reads all logs in the background at a bounded rate, so that damage is found while other replicas still have the
/// records.
/// </summary>
/// <remarks>A damaged log reports itself to its error sink. Dispose the scrubber before the logs are closed.</remarks>
/// <param name="logs">Returns the logs that are open now.</param>
/// <param name="afterPass">Runs on the scrubber's thread when all logs have been read.</param>
public sealed class LogScrubber(
    Func<IEnumerable<Log>> logs, ScrubSettings settings, TimeProvider clock, ILogger logger, Action? afterPass = null)
    : IDisposable
{
    /// <summary>Long enough not to slow the node's startup, and short enough for a node that restarts often.</summary>
    private static readonly TimeSpan MaxFirstPause = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ChangeSignal _passCompleted = new();
    private Task _thread = Task.CompletedTask;
    private long _passes;

    /// <summary>The number of complete passes over all logs.</summary>
    public long Passes => Interlocked.Read(ref _passes);

    /// <summary>Completes when <see cref="Passes"/> has grown.</summary>
    internal Task NextPass() => _passCompleted.Next();

    public void Start()
    {
        if (settings.BytesPerSecond <= 0)
        {
            return;
        }

        var loop = SupervisedLoop.Restarts((error, pause) => StorageEvents.ScrubFailed(logger, error, pause));
        _thread = loop.StartThread("milena.scrub", RunScrubLoop, _stopping.Token, ThreadPriority.BelowNormal);
    }

    public void Dispose()
    {
        _stopping.Cancel();
        _thread.Wait();
    }

    private void RunScrubLoop()
    {
        var throttle = new CleanerThrottle(clock, () => settings.BytesPerSecond, _stopping.Token);
        var pause = settings.Interval < MaxFirstPause ? settings.Interval : MaxFirstPause;
        while (!_stopping.Token.WaitHandle.WaitOne(pause))
        {
            foreach (var log in logs().ToList())
            {
                log.DamageDetector.Scrub(throttle);
            }

            afterPass?.Invoke();
            Interlocked.Increment(ref _passes);
            _passCompleted.Notify();
            pause = settings.Interval;
        }
    }
}
