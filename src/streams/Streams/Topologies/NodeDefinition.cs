using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>The definition of a step. Each task creates its own <see cref="Node"/> from it.</summary>
internal abstract class NodeDefinition(string name)
{
    public string Name => name;

    public List<NodeDefinition> Parents { get; } = [];

    public List<NodeDefinition> Children { get; } = [];

    /// <summary>The state stores that the step uses.</summary>
    public HashSet<string> Stores { get; } = [];

    public abstract Node Create(TopicNames names);
}

internal sealed class ProcessorDefinition(string name, Func<Node> create) : NodeDefinition(name)
{
    public override Node Create(TopicNames names) => create();
}

/// <summary>Fills a global table.</summary>
internal sealed class GlobalTableDefinition(string name, Func<Node> create) : NodeDefinition(name)
{
    public override Node Create(TopicNames names) => create();
}

/// <summary>Resolves a topology's topic names. Internal topics get the application id as a prefix.</summary>
internal sealed class TopicNames(string applicationId, IReadOnlySet<string> internalTopics)
{
    /// <summary>
    /// Matches the application's internal topics, including those of earlier versions of its topology.
    /// </summary>
    private readonly Regex _internalTopicPattern = new(
        $@"^{Regex.Escape(applicationId)}-.*-(?:changelog|repartition|(?:subscription-registration|subscription-response|SUBSCRIPTION-REGISTRATION-\d+|SUBSCRIPTION-RESPONSE-\d+)-topic)$");

    public bool IsInternal(string topic) => internalTopics.Contains(topic);

    public string ResolveTopic(string topic) => IsInternal(topic) ? $"{applicationId}-{topic}" : topic;

    public string GetChangelogTopic(string store) => $"{applicationId}-{store}-changelog";

    /// <summary>
    /// Whether a pattern source reads a topic. It never reads internal topics, because their records would come back as
    /// input in an endless loop.
    /// </summary>
    public bool Matches(Regex pattern, string topic) => pattern.IsMatch(topic) && !_internalTopicPattern.IsMatch(topic);

    /// <summary>
    /// A regular expression that is equivalent to <see cref="Matches"/>, for use inside a longer pattern.
    /// </summary>
    public string ToEmbeddedPattern(Regex pattern)
    {
        (RegexOptions Option, char Letter)[] letters =
        [
            (RegexOptions.IgnoreCase, 'i'),
            (RegexOptions.Multiline, 'm'),
            (RegexOptions.ExplicitCapture, 'n'),
            (RegexOptions.Singleline, 's'),
            (RegexOptions.IgnorePatternWhitespace, 'x'),
        ];
        var options = string.Concat(
            letters.Where(letter => pattern.Options.HasFlag(letter.Option)).Select(letter => letter.Letter));
        // With IgnorePatternWhitespace, the pattern may end in a comment, which only a line break ends.
        var end = pattern.Options.HasFlag(RegexOptions.IgnorePatternWhitespace) ? "\n" : "";

        // Exclude internal topics, then match the pattern anywhere in the name, with its options applied inline.
        return $"(?!{_internalTopicPattern})^.*?(?{options}:{pattern}{end})";
    }
}

internal abstract class SinkDefinition(string name, string? topic) : NodeDefinition(name)
{
    /// <summary>Null if each record names its topic.</summary>
    public string? Topic => topic;
}

internal sealed class SinkDefinition<TKey, TValue>(
    string name, string? topic, Func<Record<TKey, TValue>, string>? topicOf, ISerde<TKey> keys, ISerde<TValue> values,
    StreamPartitioner<TKey, TValue>? partitioner) : SinkDefinition(name, topic)
{
    public override Node Create(TopicNames names)
    {
        if (Topic is null)
        {
            return new SinkNode<TKey, TValue>(topicOf!, keys, values, partitioner, keyCheck: null);
        }

        var fixedTopic = names.ResolveTopic(Topic);

        // A store behind a repartition topic gets keys that have lost their members already.
        var keyCheck = names.IsInternal(Topic) ? (keys as ILossySerde<TKey>)?.RoundTripCheck : null;
        return new SinkNode<TKey, TValue>(_ => fixedTopic, keys, values, partitioner, keyCheck);
    }
}

internal abstract class SourceDefinition(string name, IReadOnlyList<string> topics, Regex? pattern)
    : NodeDefinition(name)
{
    /// <summary>Empty if there is a pattern.</summary>
    public IReadOnlyList<string> Topics => topics;

    public Regex? Pattern => pattern;

    /// <summary>Whether other streams that read the same topics may reuse this source.</summary>
    public bool IsShared { get; init; }

    /// <summary>Whether it fills a global table. Other sources may then read the same topic.</summary>
    public bool IsGlobal { get; init; }

    /// <summary>Whether it fills a table, whose final state is the same if records are read again.</summary>
    public bool IsTable { get; init; }

    /// <summary>Whether the source reads a topic, given the topic's full name in the cluster.</summary>
    public bool Reads(string topic, TopicNames names) =>
        pattern is null ? topics.Any(item => names.ResolveTopic(item) == topic) : names.Matches(pattern, topic);

    /// <summary>Where to start if no offset is committed; null to use the application's option.</summary>
    public OffsetReset? OffsetReset { get; init; }

    /// <summary>Whether the source has a timestamp extractor, which overrides the records' own timestamps.</summary>
    public abstract bool ExtractsTimes { get; }

    public abstract PartitionQueue CreateQueue(
        Node node, TopicPartition partition, TaskContext context, ErrorHandling errors, PlaintextGuard guard);
}

internal sealed class SourceDefinition<TKey, TValue>(
    string name, IReadOnlyList<string> topics, Regex? pattern, ISerde<TKey> keys, ISerde<TValue> values,
    TimestampExtractor<TKey, TValue>? timestamps) : SourceDefinition(name, topics, pattern)
{
    /// <summary>Whether another source would give the same records.</summary>
    public bool IsEquivalentTo(SourceDefinition<TKey, TValue> other)
    {
        var hasSamePattern = Pattern?.ToString() == other.Pattern?.ToString()
            && Pattern?.Options == other.Pattern?.Options;
        if (!hasSamePattern || !Topics.ToHashSet().SetEquals(other.Topics))
        {
            return false;
        }

        if (OffsetReset != other.OffsetReset || !Equals(Timestamps, other.Timestamps))
        {
            return false;
        }

        return Keys.GetType() == other.Keys.GetType() && Values.GetType() == other.Values.GetType();
    }

    public override bool ExtractsTimes => timestamps is not null;

    private ISerde<TKey> Keys => keys;

    private ISerde<TValue> Values => values;

    private TimestampExtractor<TKey, TValue>? Timestamps => timestamps;

    public override Node Create(TopicNames names) => new PassThrough<TKey, TValue>();

    public override PartitionQueue CreateQueue(
        Node node, TopicPartition partition, TaskContext context, ErrorHandling errors, PlaintextGuard guard) =>
        new PartitionQueue<TKey, TValue>(
            (Receiver<TKey, TValue>)node, partition, keys, values, timestamps, context, errors, guard);
}
