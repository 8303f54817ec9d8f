using Milena.Model;

namespace Milena.Operations.Diagnostics;

/// <summary>
/// Finds topics with a key index whose retention deletes records. Such a topic inherits no limit, so its own is
/// probably intended.
/// </summary>
internal sealed class ExpiringKeyHistories : ICheck
{
    private static readonly string[] Limits = ["retention.ms", "retention.bytes"];

    public IEnumerable<Finding> Check(Facts facts) =>
        from topic in facts.Topics
        where topic.Settings.GetValueOrDefault(KeyIndexes.Setting) == "true"
        where topic.Settings.GetValueOrDefault("cleanup.policy", "delete").Contains("delete", StringComparison.Ordinal)
        let limits = Array.FindAll(Limits, limit => !topic.Settings.GetValueOrDefault(limit, "-1").StartsWith('-'))
        where limits.Length > 0
        select CreateFinding(topic, limits);

    private static Finding CreateFinding(TopicFacts topic, string[] limits)
    {
        var name = topic.Topic.Name;
        var values = string.Join(", ", limits.Select(limit => $"{limit}={topic.Settings[limit]}"));
        return new Finding(
            Danger.Notice,
            $"The topic {name} has a key index, and deletes old records ({values}). A key's history then lacks them.",
            $"To keep them: milena config set topic {Checks.QuoteForShell(name)} retention.ms=-1 retention.bytes=-1")
        {
            About = name,
            Subject = new Subject(SubjectKind.Topic, name),
        };
    }
}
