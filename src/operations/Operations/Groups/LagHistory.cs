namespace Milena.Operations.Groups;

/// <summary>The lag of groups over the last day, in bounded memory: about 8 MB at most. Thread-safe.</summary>
/// <remarks>A group has a series for each topic, so that a chart omits topics that its user may not see.</remarks>
public sealed class LagHistory(TimeProvider time)
{
    internal const int MaxSeries = 2000;

    /// <summary>A series without a new sample for this long is of a deleted group or topic.</summary>
    internal static readonly TimeSpan MaxSilence = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private readonly long _startedAt = time.GetTimestamp();
    private readonly Dictionary<(string Group, string Topic), LagSeries> _series = [];

    private TimeSpan Now => time.GetElapsedTime(_startedAt);

    /// <summary>Adds a sample of each group. While the history is full, it begins no series.</summary>
    public void Record(IEnumerable<GroupLag> lags)
    {
        lock (_lock)
        {
            RemoveSilentSeries();
            foreach (var lag in lags)
            {
                AddSamples(lag);
            }
        }
    }

    /// <summary>Adds a sample of a group that a user looks at.</summary>
    /// <remarks>In a full history, the group replaces those that users have not looked at for longest.</remarks>
    internal void RecordShown(GroupLag lag)
    {
        lock (_lock)
        {
            RemoveSilentSeries();
            MakeRoomFor(ListKeys(lag));
            AddSamples(lag);
            FindSeries(lag).ForEach(series => series.ShownAt = Now);
        }
    }

    /// <summary>The history of a group in those topics that <paramref name="lag"/> has.</summary>
    internal LagCurve Read(GroupLag lag, TimeSpan maxRange)
    {
        lock (_lock)
        {
            return LagCurve.Sum(FindSeries(lag), Now, maxRange);
        }
    }

    private static HashSet<(string Group, string Topic)> ListKeys(GroupLag lag) =>
        [.. lag.Partitions.Select(partition => (lag.Group, partition.Partition.Topic))];

    private List<LagSeries> FindSeries(GroupLag lag) =>
        [.. ListKeys(lag).Select(key => _series.GetValueOrDefault(key)).OfType<LagSeries>()];

    private void AddSamples(GroupLag lag)
    {
        // Without an end offset, the sum would show a drop in lag that has not happened.
        var topics = lag.Partitions.GroupBy(partition => partition.Partition.Topic)
            .Where(partitions => partitions.All(partition => partition.Records is not null));
        foreach (var topic in topics)
        {
            var sample = new LagSample(Now, topic.Sum(partition => partition.Records ?? 0));
            if (_series.TryGetValue((lag.Group, topic.Key), out var series))
            {
                series.Add(sample);
            }
            else if (_series.Count < MaxSeries)
            {
                _series[(lag.Group, topic.Key)] = new LagSeries(sample);
            }
        }
    }

    private void MakeRoomFor(HashSet<(string Group, string Topic)> keys)
    {
        var excess = _series.Count + keys.Count(key => !_series.ContainsKey(key)) - MaxSeries;
        var leastShown = _series.Keys.Except(keys).OrderBy(key => _series[key].ShownAt).Take(excess).ToList();
        leastShown.ForEach(key => _series.Remove(key));
    }

    private void RemoveSilentSeries()
    {
        var oldest = Now - MaxSilence;
        var silent = _series.Keys.Where(key => _series[key].Last.At < oldest).ToList();
        silent.ForEach(key => _series.Remove(key));
    }
}
