using Milena.Client;
using Milena.Operations.Clusters;

namespace Milena.Operations.Topics;

public enum TopicOrder
{
    Name,
    Partitions,
    Records,
    Size,

    /// <summary>Records written each second.</summary>
    Rate,
}

/// <summary>Which topics of a cluster are wanted.</summary>
/// <param name="Search">A part of the name, in any case; null for all.</param>
/// <param name="IncludeInternal">Whether to include topics in which programs keep their own state.</param>
/// <param name="OnlyTrouble">Whether to include only topics with leaderless or under-replicated partitions.</param>
public sealed record TopicQuery(
    string? Search = null,
    bool IncludeInternal = false,
    bool OnlyTrouble = false,
    TopicOrder Order = TopicOrder.Name,
    bool IsDescending = false,
    int Skip = 0,
    int Take = 50)
{
    /// <summary>Finds the topics, and requests settings only for those on this page.</summary>
    public async Task<TopicPage> FindAsync(ClusterSurvey cluster, AdminClient admin, CancellationToken cancellation = default)
    {
        var matching = cluster.Topics.Where(Matches).ToList();
        var wanted = IncludeInternal ? matching : matching.FindAll(topic => !topic.IsInternal);
        var page = Sort(wanted).Skip(Skip).Take(Take).ToList();
        var settings = await admin.DescribeConfigsAsync(page.Select(topic => ConfigResource.Topic(topic.Name)), cancellation: cancellation)
            .ConfigureAwait(false);
        return new TopicPage(wanted.Count, matching.Count - wanted.Count, [.. page.Select(topic => new TopicRow(
            topic,
            // A topic that was deleted since the survey has none.
            settings.Values.TryGetValue(ConfigResource.Topic(topic.Name), out var all) ? OwnOf(all) : []))]);
    }

    /// <summary>The settings that were made for the topic itself, and so may differ from the defaults.</summary>
    internal static IReadOnlyList<ConfigEntry> OwnOf(IReadOnlyDictionary<string, ConfigEntry> settings) =>
        [.. settings.Values.Where(setting => setting.Source == ConfigSource.Topic).OrderBy(setting => setting.Name, StringComparer.Ordinal)];

    private bool Matches(TopicState topic) =>
        (string.IsNullOrEmpty(Search) || topic.Name.Contains(Search, StringComparison.OrdinalIgnoreCase))
            && (!OnlyTrouble || topic.WithoutLeader + topic.UnderReplicated > 0);

    private IEnumerable<TopicState> Sort(IEnumerable<TopicState> topics)
    {
        Func<TopicState, double>? number = Order switch
        {
            TopicOrder.Partitions => topic => topic.Partitions,
            TopicOrder.Records => topic => topic.Records,
            TopicOrder.Size => topic => topic.Bytes,
            TopicOrder.Rate => topic => topic.RecordsPerSecond ?? 0,
            _ => null,
        };

        // The topics arrive ordered by name, and the stable sort keeps that order among equals.
        return (number, IsDescending) switch
        {
            (null, false) => topics,
            (null, true) => topics.Reverse(),
            (_, false) => topics.OrderBy(number),
            _ => topics.OrderByDescending(number),
        };
    }
}

/// <param name="Total">How many there are on all pages.</param>
/// <param name="HiddenInternal">Internal topics that match but were not wanted.</param>
public sealed record TopicPage(int Total, int HiddenInternal, IReadOnlyList<TopicRow> Rows);

/// <param name="OwnSettings">The settings that were set on the topic itself.</param>
public sealed record TopicRow(TopicState Topic, IReadOnlyList<ConfigEntry> OwnSettings);
