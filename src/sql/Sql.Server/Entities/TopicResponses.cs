using System.Text.RegularExpressions;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Entities;

/// <summary>Serves SHOW TOPICS.</summary>
internal static class TopicResponses
{
    /// <summary>The internal topics of SQL and of other programs.</summary>
    private const string DefaultHiddenTopics =
        "_confluent.*,__confluent.*,__consumer_offsets,__transaction_state,__share_group_state,_schemas,_schemas_keys";

    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);

    /// <exception cref="SqlException"><c>ksql.hidden.topics</c> is no list of patterns.</exception>
    public static async Task<Entity> ListAsync(
        string text, ShowTopics show, ITopicView topics, SqlSettings settings, CancellationToken cancellation)
    {
        var hidden = show.IsAll ? null : CreateHiddenTopicsPattern(settings);
        var allTopics = await topics.ListAsync(cancellation);
        var visibleTopics = allTopics.Where(topic => hidden is null || !hidden.IsMatch(topic.Name)).ToList();
        if (!show.IsExtended)
        {
            return new TopicList(text, [.. visibleTopics.Select(topic => new TopicEntity(topic.Name, topic.Replicas))]);
        }

        var readers = await topics.CountReadersAsync(cancellation);
        var entities = new List<TopicEntityExtended>();
        foreach (var topic in visibleTopics)
        {
            var (consumers, groups) = readers.GetValueOrDefault(topic.Name);
            entities.Add(new TopicEntityExtended(topic.Name, topic.Replicas, consumers, groups));
        }

        return new TopicListExtended(text, entities);
    }

    /// <summary>Creates a regex that matches the topics hidden from topic lists.</summary>
    /// <exception cref="SqlException"><c>ksql.hidden.topics</c> is no list of patterns.</exception>
    public static Regex CreateHiddenTopicsPattern(SqlSettings settings)
    {
        var patterns = settings["ksql.hidden.topics"] ?? DefaultHiddenTopics;
        try
        {
            var alternatives = patterns
                .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                .Prepend("_confluent-ksql-.*");
            return new Regex($"^(?:{string.Join('|', alternatives)})$", RegexOptions.None, MatchTimeout);
        }
        catch (ArgumentException e)
        {
            throw new SqlException($"The value '{patterns}' is not valid for ksql.hidden.topics: {e.Message}");
        }
    }
}
