using System.Text.RegularExpressions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// Chooses the topic of a relation whose statement names none. A topic cannot be renamed, so the topic with the
/// relation's name may belong to a relation that had the name before.
/// </summary>
/// <param name="host">Null for a statement that is only checked, and so may name any topic without a relation.</param>
internal sealed partial class DefaultTopics(Catalog catalog, SqlSettings settings, IStreamHost? host)
{
    public const string TopicProperty = "KAFKA_TOPIC";

    /// <summary>Leaves room for a suffix below Kafka's limit of 249 characters.</summary>
    private const int MaxStemLength = 200;

    /// <summary>The topic's name without the suffix that <see cref="FindUnused"/> may have added.</summary>
    public static string GetStem(string topic) => Suffix().Replace(topic, "");

    public string GetPreferred(string relation)
    {
        var topic = InvalidCharacter().Replace(settings.TopicPrefix + StagedNames.GetFinalName(relation), "_");
        return topic[..Math.Min(topic.Length, MaxStemLength)];
    }

    /// <summary>Returns the preferred topic if it does not exist, or else one with a suffix such as __2.</summary>
    public string FindUnused(string preferred)
    {
        var topic = preferred;
        for (var number = 2; IsUsed(topic); number++)
        {
            topic = $"{preferred}__{number}";
        }

        return topic;
    }

    /// <summary>Names a topic in a statement whose default topic is, or may become, another relation's.</summary>
    public Statement Assign(Statement statement) => statement switch
    {
        CreateView create => create with { Properties = AddTopic(create.Name, create.Properties, FindStem(create)) },
        CreateAs create => create with { Properties = AddTopic(create.Name, create.Properties, stem: null) },
        _ => statement,
    };

    private string? FindStem(CreateView create) =>
        create.TopicStem ?? (create.NeedsNewTopic ? GetPreferred(create.Name) : null);

    private IReadOnlyDictionary<string, object?> AddTopic(
        string name, IReadOnlyDictionary<string, object?> properties, string? stem)
    {
        var needsOwnTopic =
            stem is not null || StagedNames.IsStaged(name) || HasOtherOwner(settings.TopicPrefix + name);
        if (!needsOwnTopic || properties.ContainsKey(TopicProperty))
        {
            return properties;
        }

        // CREATE OR REPLACE continues in the topic that the relation has.
        var topic = catalog.Sources.GetValueOrDefault(name)?.Topic ?? FindUnused(stem ?? GetPreferred(name));
        return new Dictionary<string, object?>(properties, StringComparer.OrdinalIgnoreCase)
        {
            [TopicProperty] = topic,
        };
    }

    private bool HasOtherOwner(string topic) => catalog.MovedTopics.Contains(topic)
        || catalog.Sources.Values.Any(source => source.Topic == topic && StagedNames.IsStaged(source.Name));

    private bool IsUsed(string topic) =>
        catalog.Sources.Values.Any(source => source.Topic == topic) || host?.PartitionsOf(topic) is not null;

    [GeneratedRegex(@"__[0-9]+\z")]
    private static partial Regex Suffix();

    [GeneratedRegex("[^A-Za-z0-9._-]")]
    private static partial Regex InvalidCharacter();
}
