using Milena.Model;

namespace Milena.Client;

/// <summary>The log versions to which the calls of a <see cref="KeyClient"/> are bound. Thread-safe.</summary>
internal sealed class LogPins(IReadOnlyDictionary<string, LogVersion> versionsByTopic)
{
    private volatile bool _isOutdated;

    public static LogPins None { get; } = new(new Dictionary<string, LogVersion>());

    /// <summary>Whether a call has failed because one of the logs has changed.</summary>
    public bool IsOutdated => _isOutdated;

    public bool Contains(string topic) => versionsByTopic.ContainsKey(topic);

    public LogPins With(string topic, LogVersion version) =>
        new(new Dictionary<string, LogVersion>(versionsByTopic) { [topic] = version });

    public bool Matches(TopicPartition partition, LogHistory history) =>
        history.FindDivergence(partition.Partition, versionsByTopic[partition.Topic]) is null;

    public void MarkOutdated() => _isOutdated = true;
}
