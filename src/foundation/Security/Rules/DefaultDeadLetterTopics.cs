namespace Milena.Security.Rules;

/// <summary>The names of the topics for the dead letters of share groups that name no topic of their own.</summary>
/// <remarks>The name alone ties such a topic to its source, so no change of a setting can widen access to it.</remarks>
public static class DefaultDeadLetterTopics
{
    private const string Prefix = "dlq.share.";

    public static string NameFor(string sourceTopic) => Prefix + sourceTopic;

    /// <returns>Null unless the topic is a default dead-letter topic.</returns>
    public static string? FindSource(string topic) =>
        topic.StartsWith(Prefix, StringComparison.Ordinal) ? topic[Prefix.Length..] : null;
}
