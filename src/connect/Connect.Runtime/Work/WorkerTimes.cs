using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Durations among a worker's settings.</summary>
internal static class WorkerTimes
{
    /// <summary>How long a plug-in may take to stop.</summary>
    /// <exception cref="ConfigException">The setting is not a number.</exception>
    public static TimeSpan ReadShutdownTimeout(IReadOnlyDictionary<string, string?> worker) =>
        ReadDuration(worker, "task.shutdown.graceful.timeout.ms", defaultMs: 5000);

    /// <summary>How often offsets are stored.</summary>
    /// <exception cref="ConfigException">The setting is not a number.</exception>
    public static TimeSpan ReadFlushInterval(IReadOnlyDictionary<string, string?> worker) =>
        ReadDuration(worker, "offset.flush.interval.ms", defaultMs: 60_000);

    private static TimeSpan ReadDuration(IReadOnlyDictionary<string, string?> worker, string name, int defaultMs)
    {
        if (worker.GetValueOrDefault(name) is not { } text)
        {
            return TimeSpan.FromMilliseconds(defaultMs);
        }

        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds))
        {
            throw new ConfigException(name, text, "Not a number of type LONG");
        }

        return TimeSpan.FromMilliseconds(milliseconds);
    }
}
