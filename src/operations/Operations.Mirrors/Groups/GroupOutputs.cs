using System.Text.RegularExpressions;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Guesses which topics a consumer group's application writes to, because the Kafka protocol does not expose this.
/// </summary>
internal static partial class GroupOutputs
{
    public const string SinkPrefix = "connect-";
    public const string SqlPrefix = "_confluent-ksql-";

    /// <summary>Whether the group may write to any topic, including those that it reads.</summary>
    public static bool MayWrite(MirrorSettings settings, LocalGroup group)
    {
        var isSink = group.Id.StartsWith(SinkPrefix, StringComparison.Ordinal);
        var isReader = settings.IsReaderGroup(group.Id) || isSink;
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
