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

/// <summary>The filter, sort order and paging of a topic list.</summary>
/// <param name="Search">A case-insensitive substring of the topic's name or note; null for all topics.</param>
/// <param name="IncludeInternal">Whether to include topics in which programs keep their own state.</param>
/// <param name="OnlyUnhealthy">Whether to include only topics that are not confirmed to be healthy.</param>
/// <param name="Prefix">The prefix that topic names must have.</param>
public sealed record TopicQuery(
    string? Search = null,
    bool IncludeInternal = false,
    bool OnlyUnhealthy = false,
    TopicOrder Order = TopicOrder.Name,
    bool IsDescending = false,
    int Skip = 0,
    int Take = 50,
    string Prefix = "")
{
    private const int MaxPrefixes = 16;

    private static readonly char[] Separators = ['.', '-', '_'];

    /// <summary>Finds the topics, and requests settings only for those on this page.</summary>
    public async Task<TopicPage> FindAsync(
        ClusterSnapshot cluster, AdminClient admin, CancellationToken cancellation = default)
    {
        var candidates = cluster.Topics
            .Where(
                topic => topic.Name.StartsWith(Prefix, StringComparison.Ordinal)
                    && (!OnlyUnhealthy || !topic.Health.IsHealthy))
            .ToList();
        var matching = candidates;
        IReadOnlyDictionary<string, string>? notes = null;
        if (!string.IsNullOrEmpty(Search))
        {
            notes = await ReadNotesAsync(candidates).ConfigureAwait(false);
            matching = candidates.FindAll(
                topic => MatchesSearch(topic.Name) || MatchesSearch(notes.GetValueOrDefault(topic.Name, "")));
        }

        var wanted = IncludeInternal ? matching : matching.FindAll(topic => !topic.IsInternal);
        var page = SortTopics(wanted).Skip(Skip).Take(Take).ToList();
        notes ??= await ReadNotesAsync(page).ConfigureAwait(false);
        var settings = await admin.DescribeConfigsAsync(
            page.Select(topic => ConfigResource.Topic(topic.Name)), cancellation: cancellation)
            .ConfigureAwait(false);
        var rows = page.Select(topic =>
        {
            // A topic that was deleted after the snapshot was taken has no settings.
            var ownSettings = settings.Values.TryGetValue(ConfigResource.Topic(topic.Name), out var all)
                ? OwnOf(all)
                : [];
            return new TopicRow(topic, ownSettings, notes.GetValueOrDefault(topic.Name, ""));
        });
        return new TopicPage(wanted.Count, matching.Count - wanted.Count, [.. rows])
        {
            CheckedAt = cluster.At,
            Partitions = wanted.Sum(topic => topic.Partitions),
            Bytes = wanted.Sum(topic => topic.Bytes),
            Prefixes = wanted.Count > Take ? CountFrequentPrefixes(wanted) : [],
        };

        Task<IReadOnlyDictionary<string, string>> ReadNotesAsync(List<TopicState> topics) =>
            admin.ReadNotesAsync(topics.Select(topic => topic.Name), cancellation);
    }

    /// <summary>The settings that were made for the topic itself, and so may differ from the defaults.</summary>
    public static IReadOnlyList<ConfigEntry> OwnOf(IReadOnlyDictionary<string, ConfigEntry> settings) =>
        [
            .. settings.Values.Where(setting => setting.Source == ConfigSource.Topic)
                .OrderBy(setting => setting.Name, StringComparer.Ordinal),
        ];

    /// <summary>
    /// Counts the most frequent name prefixes. Each ends at the first separator after the common prefix.
    /// </summary>
    private static List<KeyValuePair<string, int>> CountFrequentPrefixes(List<TopicState> topics)
    {
        var commonLength = topics.Min(topic => topic.Name.AsSpan().CommonPrefixLength(topics[0].Name));
        return
        [
            .. topics.Select(topic => topic.Name[..(topic.Name.IndexOfAny(Separators, commonLength) + 1)])
                .CountBy(prefix => prefix)
                .Where(prefix => prefix is { Key.Length: > 0, Value: > 1 })
                .OrderByDescending(prefix => prefix.Value)
                .Take(MaxPrefixes)
                .OrderBy(prefix => prefix.Key, StringComparer.Ordinal),
        ];
    }

    private bool MatchesSearch(string text) => text.Contains(Search!, StringComparison.OrdinalIgnoreCase);

    private IEnumerable<TopicState> SortTopics(IEnumerable<TopicState> topics)
    {
        Func<TopicState, double>? sortKey = Order switch
        {
            TopicOrder.Partitions => topic => topic.Partitions,
            TopicOrder.Records => topic => topic.Records,
            TopicOrder.Size => topic => topic.Bytes,
            TopicOrder.Rate => topic => topic.RecordsPerSecond ?? 0,
            _ => null,
        };

        // The topics arrive sorted by name, and the stable sort preserves that order for ties. By default, unhealthy
        // topics come first.
        return (sortKey, IsDescending) switch
        {
            (null, false) => topics.OrderBy(topic => (topic.Health.IsHealthy, topic.Health.Worst)),
            (null, true) => topics.Reverse(),
            (_, false) => topics.OrderBy(sortKey),
            _ => topics.OrderByDescending(sortKey),
        };
    }
}

/// <param name="Total">The number of matching topics on all pages.</param>
/// <param name="HiddenInternal">The number of matching internal topics that were excluded.</param>
public sealed record TopicPage(int Total, int HiddenInternal, IReadOnlyList<TopicRow> Rows)
{
    public DateTimeOffset CheckedAt { get; init; }

    /// <summary>The total partition count of the topics on all pages.</summary>
    public int Partitions { get; init; }

    /// <summary>The size of one copy of the topics on all pages.</summary>
    public long Bytes { get; init; }

    /// <summary>
    /// Shared name prefixes with their topic counts; empty if all topics fit on one page.
    /// </summary>
    public IReadOnlyList<KeyValuePair<string, int>> Prefixes { get; init; } = [];
}

/// <param name="OwnSettings">The settings that were set on the topic itself.</param>
/// <param name="Note">Empty for none.</param>
public sealed record TopicRow(TopicState Topic, IReadOnlyList<ConfigEntry> OwnSettings, string Note);
