using Milena.Host.Modules;
using Milena.Platform;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Finds the logs whose count of lost entries has lately grown. Thread-safe.</summary>
/// <remarks>The time counts from the first look after a loss, so that no loss passes between two checks.</remarks>
internal sealed class RecentLosses(Func<IEnumerable<LossyLog>> listLogs, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, (long Count, long NoticedAt)> _losses = [];

    /// <returns>The total of lost entries, by the name of the log.</returns>
    public Dictionary<string, long> Find()
    {
        using var _ = _lock.EnterScope();
        foreach (var log in listLogs())
        {
            var count = log.CountLost();
            if (count > _losses.GetValueOrDefault(log.Log).Count)
            {
                _losses[log.Log] = (count, time.GetTimestamp());
            }
        }

        return _losses.Where(loss => time.GetElapsedTime(loss.Value.NoticedAt) < DropReport.Window)
            .ToDictionary(loss => loss.Key, loss => loss.Value.Count);
    }
}
