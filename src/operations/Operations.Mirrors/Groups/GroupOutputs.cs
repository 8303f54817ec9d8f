using System.Buffers.Text;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Positions;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Guesses which topics a consumer group's application writes to, because the Kafka protocol does not expose this.
/// </summary>
internal static partial class GroupOutputs
{
    public const string SinkPrefix = "connect-";
    public const string SqlPrefix = "_confluent-ksql-";

    /// <param name="offsets">The group's offsets at the source.</param>
    /// <returns>A predicate for missing records that may be the group's output; null if the group only reads.</returns>
    public static Func<MissingRecords, bool>? CreateOutputFilter(
        MirrorSettings settings, LocalGroup here, IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets)
    {
        var group = here.Id;
        if (settings.IsWriterGroup(group))
        {
            return _ => true;
        }

        if (settings.IsReaderGroup(group) || here.IsShare || group.StartsWith(SinkPrefix, StringComparison.Ordinal))
        {
            return null;
        }

        var inputs = offsets.Keys.Union(here.Offsets.Keys).Select(partition => partition.Topic).ToHashSet();
        var isStreams = group.StartsWith(SqlPrefix, StringComparison.Ordinal) || inputs.Any(IsInternal)
            || offsets.Values.Any(offset => IsStreamsMetadata(offset.Metadata));
        return MayBeOutput;

        bool MayBeOutput(MissingRecords missing)
        {
            if (IsInternal(missing.Partition.Topic))
            {
                return true;
            }

            if (inputs.Contains(missing.Partition.Topic))
            {
                return false;
            }

            return isStreams || missing.IsTransactional;
        }

        bool IsInternal(string topic) => IsRepartition(group, topic)
            || (topic.StartsWith($"{group}-", StringComparison.Ordinal)
                && topic.EndsWith("-changelog", StringComparison.Ordinal));
    }

    /// <summary>
    /// Whether a topic carries records between the group's subtopologies: a repartition topic, or a subscription topic
    /// of a foreign-key join.
    /// </summary>
    public static bool IsRepartition(string group, string topic) =>
        topic.StartsWith($"{group}-", StringComparison.Ordinal) && RepartitionSuffix().IsMatch(topic);

    /// <summary>
    /// Whether offset metadata comes from a stream processor. Kafka Streams commits Base64 of a version byte (1 or 2)
    /// and an 8-byte partition time. Milena's library commits text that starts with <c>time=</c> and the task time.
    /// </summary>
    private static bool IsStreamsMetadata(string metadata) =>
        TaskTime().IsMatch(metadata) || IsKafkaStreamsMetadata(metadata);

    private static bool IsKafkaStreamsMetadata(string metadata) =>
        Base64.IsValid(metadata, out var length)
        && length > sizeof(long)
        && Convert.FromBase64String(metadata)[0] is 1 or 2;

    [GeneratedRegex(
        "-(repartition|subscription-(registration|response)-topic|SUBSCRIPTION-(REGISTRATION|RESPONSE)-[0-9]+-topic)$")]
    private static partial Regex RepartitionSuffix();

    [GeneratedRegex("^time=-?[0-9]+( |$)")]
    private static partial Regex TaskTime();
}
