using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Remembers the log from which each recently returned key version came. An append tells that to the broker, so the
/// version cannot match another record that has got its offset after a fork. Thread-safe.
/// </summary>
internal sealed class VersionOrigins
{
    private const int GenerationSize = 10_000;

    private readonly Lock _lock = new();
    private Dictionary<(TopicPartition, long), LogVersion> _newer = [];
    private Dictionary<(TopicPartition, long), LogVersion> _older = [];

    public void RememberLog(TopicPartition partition, long version, LogVersion log)
    {
        if (version < 0)
        {
            return;
        }

        lock (_lock)
        {
            if (_newer.Count == GenerationSize)
            {
                var reused = _older;
                reused.Clear();
                _older = _newer;
                _newer = reused;
            }

            _newer[(partition, version)] = log;
        }
    }

    /// <returns>A version with an empty log id if the origin is unknown.</returns>
    public LogVersion FindLog(TopicPartition partition, long version)
    {
        var key = (partition, version);
        lock (_lock)
        {
            return _newer.TryGetValue(key, out var log) ? log : _older.GetValueOrDefault(key);
        }
    }
}
