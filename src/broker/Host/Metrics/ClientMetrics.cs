using Google.Protobuf;
using Milena.Broker.Telemetry;
using Milena.Metadata.Configs;
using Milena.Metrics;

namespace Milena.Host.Metrics;

/// <summary>
/// The latest values that each client has pushed to this node (KIP-714), as metrics of the node. Thread-safe.
/// </summary>
/// <remarks>
/// Clients choose the names and labels, so all of them are bounded. Values beyond a bound are dropped and counted.
/// </remarks>
internal sealed class ClientMetrics(TimeProvider time) : IClientMetricsReceiver, IMetricsSource
{
    public const int MaxSeries = 20_000;
    public const int MaxSeriesOfClient = 2_000;

    /// <summary>
    /// The limit on distinct metric names over the node's lifetime. OpenTelemetry keeps an instrument for every name,
    /// and supports only a thousand instruments in total.
    /// </summary>
    public const int MaxNames = 500;

    public const int MaxNameLength = 200;
    public const int MaxAttributes = 16;

    /// <summary>The limit on the combined length of all label names and values of a series.</summary>
    public const int MaxLabelsLength = 1024;

    private const string KafkaPrefix = "org.apache.kafka.";
    private const long LifetimeIntervals = 3;

    /// <summary>
    /// Values are kept for three push intervals, but at least this long, so that a client's final push is still
    /// scraped.
    /// </summary>
    private static readonly TimeSpan MinLifetime = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Push> _pushes = [];

    /// <summary>Whether each metric is a counter or a gauge, as determined by its first push.</summary>
    private readonly Dictionary<string, bool> _isCounterByName = [];
    private int _seriesCount;
    private long _droppedCount;
    private long _sweptAt = time.GetTimestamp();

    private sealed record Series(string Name, bool IsCounter, double Value, (string Name, string Value)[] Labels)
    {
        /// <summary>Identifies the series. The lengths keep values with separators from colliding.</summary>
        public string BuildKey() =>
            Name + string.Concat(Labels.Select(label => $",{label.Name}={label.Value.Length}:{label.Value}"));
    }

    private sealed record Push(List<Series> Series, long At, TimeSpan Lifetime);

    public bool TryReceive(MetricsClient client, AskedMetrics asked, ReadOnlyMemory<byte> metrics)
    {
        var seriesByKey = new Dictionary<string, Series>();
        var pointCount = 0;
        try
        {
            foreach (var point in PushedPoints.Read(metrics))
            {
                pointCount++;
                if (pointCount <= MaxSeriesOfClient && TryCreateSeries(client, asked, point) is { } series)
                {
                    seriesByKey[series.BuildKey()] = series;
                }
            }
        }
        catch (InvalidProtocolBufferException)
        {
            return false;
        }

        var lifetime = TimeSpan.FromMilliseconds(asked.IntervalMs * LifetimeIntervals);
        if (lifetime < MinLifetime)
        {
            lifetime = MinLifetime;
        }

        StorePush(client.InstanceId, seriesByKey.Values, pointCount, lifetime);
        return true;
    }

    public void Write(MetricsText text)
    {
        List<Push> pushes;
        long dropped;
        lock (_gate)
        {
            if (_isCounterByName.Count == 0 && _droppedCount == 0)
            {
                return;
            }

            RemoveExpiredPushes();
            pushes = [.. _pushes.Values];
            dropped = _droppedCount;
        }

        text.Gauge("milena_client_metrics_clients", "Clients whose pushed metrics this node shows.").Add(pushes.Count);
        text.Counter(
            "milena_client_metrics_dropped_total",
            "Pushed values that were beyond a limit, not asked for, or no numbers.").Add(dropped);
        var metrics = pushes
            .SelectMany(push => push.Series)
            .GroupBy(series => series.Name)
            .OrderBy(group => group.Key, StringComparer.Ordinal);
        foreach (var metric in metrics)
        {
            const string Help = "Pushed by clients.";
            if (metric.First().IsCounter)
            {
                text.Counter(metric.Key, Help);
            }
            else
            {
                text.Gauge(metric.Key, Help);
            }

            foreach (var series in metric)
            {
                text.Add(series.Value, series.Labels);
            }
        }
    }

    /// <returns>Null if the point has no number, was not requested, or exceeds a bound.</returns>
    private static Series? TryCreateSeries(MetricsClient client, AskedMetrics subscription, PushedPoint point)
    {
        var hasValidName = point.Name.Length is > 0 and <= MaxNameLength;
        if (point.Value is not { } value || !hasValidName || !subscription.Has(point.Name))
        {
            return null;
        }

        if (BuildLabels(client, point) is not { } labels)
        {
            return null;
        }

        var name = point.Name;
        if (name.StartsWith(KafkaPrefix, StringComparison.Ordinal))
        {
            name = name[KafkaPrefix.Length..];
        }

        return new Series("kafka_client_" + SanitizeName(name), point.Rises, value, labels);
    }

    private void StorePush(string instanceId, IEnumerable<Series> pushed, int pointCount, TimeSpan lifetime)
    {
        lock (_gate)
        {
            if (time.GetElapsedTime(_sweptAt) >= SweepInterval)
            {
                RemoveExpiredPushes();
            }

            RemovePush(instanceId);
            var accepted = new List<Series>();
            foreach (var series in pushed.Take(MaxSeries - _seriesCount))
            {
                if (_isCounterByName.Count < MaxNames)
                {
                    _isCounterByName.TryAdd(series.Name, series.IsCounter);
                }

                if (_isCounterByName.TryGetValue(series.Name, out var isCounter))
                {
                    accepted.Add(series with { IsCounter = isCounter });
                }
            }

            _seriesCount += accepted.Count;
            _droppedCount += pointCount - accepted.Count;
            if (accepted.Count > 0)
            {
                _pushes[instanceId] = new Push(accepted, time.GetTimestamp(), lifetime);
            }
        }
    }

    private void RemoveExpiredPushes()
    {
        _sweptAt = time.GetTimestamp();
        foreach (var (instanceId, _) in _pushes.Where(push => time.GetElapsedTime(push.Value.At) > push.Value.Lifetime)
            .ToList())
        {
            RemovePush(instanceId);
        }
    }

    private void RemovePush(string instanceId)
    {
        if (_pushes.Remove(instanceId, out var push))
        {
            _seriesCount -= push.Series.Count;
        }
    }

    /// <returns>
    /// Null if the labels exceed a limit. The broker's own client labels override pushed attributes of the same name.
    /// </returns>
    private static (string Name, string Value)[]? BuildLabels(MetricsClient client, PushedPoint point)
    {
        (string Name, string Value)[] clientLabels =
        [
            ("client_id", client.ClientId ?? ""), ("client_instance_id", client.InstanceId),
            ("client_software_name", client.SoftwareName), ("client_software_version", client.SoftwareVersion),
        ];
        var attributes = point.Attributes.Take(MaxAttributes + 1).ToList();
        if (attributes.Count > MaxAttributes
            || clientLabels.Concat(attributes).Sum(label => label.Name.Length + label.Value.Length) > MaxLabelsLength)
        {
            return null;
        }

        var attributeLabels = attributes
            .Where(attribute => attribute.Name.Length > 0 && attribute.Value.Length > 0)
            .Select(attribute => (Name: ToLabelName(attribute.Name), attribute.Value));
        return
        [
            .. clientLabels.Concat(attributeLabels)
                .DistinctBy(label => label.Name)
                .OrderBy(label => label.Name, StringComparer.Ordinal),
        ];
    }

    private static string ToLabelName(string attributeName)
    {
        // Prometheus refuses a whole page for one label that starts with a digit, and reserves those that start with
        // two underscores.
        var prefix = char.IsAsciiLetter(attributeName[0]) ? "" : "key_";
        return prefix + SanitizeName(attributeName);
    }

    /// <summary>In lower case, because the names of OpenTelemetry's instruments ignore case.</summary>
    private static string SanitizeName(string name) =>
        string.Concat(
            name.Select(character => char.IsAsciiLetterOrDigit(character) ? char.ToLowerInvariant(character) : '_'));
}
