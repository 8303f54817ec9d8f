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
        if (!MayWrite(settings, here))
        {
            return null;
        }

        // Of several inputs, one may be a retry or repartition topic. A group rarely writes to its only input.
        var inputs = offsets.Keys.Union(here.Offsets.Keys).Select(partition => partition.Topic).ToHashSet();
        var mayWriteInputs = inputs.Count > 1 || settings.IsWriterGroup(here.Id);
        return missing => mayWriteInputs || !inputs.Contains(missing.Partition.Topic);
    }

    public static bool MayWrite(MirrorSettings settings, LocalGroup group)
    {
        var isSink = group.Id.StartsWith(SinkPrefix, StringComparison.Ordinal);
        var isReader = settings.IsReaderGroup(group.Id) || group.IsShare || isSink;
        return !isReader || settings.IsWriterGroup(group.Id);
    }

    /// <summary>
    /// Whether a topic carries records between the group's subtopologies: a repartition topic, or a subscription topic
    /// of a foreign-key join.
    /// </summary>
    public static bool IsRepartition(string group, string topic) =>
        topic.StartsWith($"{group}-", StringComparison.Ordinal) && RepartitionSuffix().IsMatch(topic);

    public static bool IsChangelog(string group, string topic) =>
        topic.EndsWith("-changelog", StringComparison.Ordinal)
        && topic.StartsWith($"{group}-", StringComparison.Ordinal);

    [GeneratedRegex(
        "-(repartition|subscription-(registration|response)-topic|SUBSCRIPTION-(REGISTRATION|RESPONSE)-[0-9]+-topic)$")]
    private static partial Regex RepartitionSuffix();
}
