using System.Globalization;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Entities;

/// <summary>Serves the statements that list and describe streams and tables.</summary>
internal sealed class SourceResponses(IQueryView queries, ITopicView topics)
{
    public static Entity List(string text, bool isTable, Catalog catalog)
    {
        var sources = ListSources(catalog, isTable).Select(SourceInfo.Of).ToList();
        return isTable ? new TableList(text, sources) : new StreamList(text, sources);
    }

    public async Task<Entity> DescribeAllAsync(
        string text, ShowSources show, Catalog catalog, CancellationToken cancellation)
    {
        var (descriptions, warnings) = await DescribeAsync(
            [.. ListSources(catalog, show.IsTable)], show.IsExtended, catalog, cancellation);
        return new SourceDescriptionList(text, descriptions) { Warnings = warnings };
    }

    /// <exception cref="SqlException">There is no such stream or table.</exception>
    public async Task<Entity> DescribeAsync(
        string text, DescribeSource describe, Catalog catalog, CancellationToken cancellation)
    {
        var source = catalog.Sources.GetValueOrDefault(describe.Name)
            ?? throw CreateUnknownSourceError(describe.Name, catalog);
        var (descriptions, warnings) = await DescribeAsync([source], describe.IsExtended, catalog, cancellation);
        return new SourceDescriptionEntity(text, descriptions[0]) { Warnings = warnings };
    }

    /// <summary>Builds a description without asking the cluster.</summary>
    public static SourceDescription Describe(
        Source source, IReadOnlyList<RunningQuery> readers, IReadOnlyList<RunningQuery> writers, TopicView? topic)
    {
        var statement = source.Text.Length == 0 ? "" : source.Text + ";";
        return new SourceDescription(
            source.Name,
            source.Window?.Kind,
            readers,
            writers,
            FieldInfo.Of(source),
            GetTypeName(source),
            source.TimeColumn ?? "",
            Statistics: "",
            ErrorStats: "",
            Extended: false,
            source.KeyFormat,
            source.ValueFormat,
            source.Topic,
            Partitions: topic?.Replicas.Count ?? 0,
            Replication: topic?.Replicas.FirstOrDefault() ?? 0,
            statement,
            QueryOffsetSummaries: [],
            SourceConstraints: [],
            ClusterStatistics: [],
            ClusterErrorStats: []);
    }

    private static string GetTypeName(Source source) => source.IsTable ? "TABLE" : "STREAM";

    private static IEnumerable<Source> ListSources(Catalog catalog, bool isTable) =>
        catalog.Sources.Values.Where(source => source.IsTable == isTable)
            .OrderBy(source => source.Name, StringComparer.Ordinal);

    /// <summary>
    /// Sums each metric over all nodes and formats the totals on one line, followed by the time of the last record.
    /// Returns an empty string if there are no metrics.
    /// </summary>
    private static string FormatTotals(IEnumerable<HostStatistic> counts, string timeLabel)
    {
        if (!counts.Any())
        {
            return "";
        }

        var totals = counts.GroupBy(count => count.Name, count => count.Value)
            .Select(values => string.Create(CultureInfo.InvariantCulture, $"{values.Key}: {values.Sum():0.##}"));
        var lastTime = DateTimeOffset.FromUnixTimeMilliseconds(counts.Max(count => count.Timestamp));
        var time = string.Create(CultureInfo.InvariantCulture, $"{timeLabel}: {lastTime:yyyy-MM-dd'T'HH:mm:ss.fff'Z'}");
        return string.Join(' ', totals.Append(time));
    }

    private static SqlException CreateUnknownSourceError(string name, Catalog catalog)
    {
        var similarNames = catalog.Sources.Values
            .Where(source => source.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(source => $"\"{source.Name}\" ({GetTypeName(source)})")
            .ToList();
        var hint = similarNames.Count == 0 ? "" : $"\nDid you mean {string.Join(" or ", similarNames)}?";
        return new SqlException($"There is no stream or table '{name}'.{hint}");
    }

    /// <summary>
    /// Describes the sources. If the cluster does not respond, topic details, counts and offsets are omitted and a
    /// warning is added.
    /// </summary>
    private async Task<(IReadOnlyList<SourceDescription> Descriptions, IReadOnlyList<Warning> Warnings)> DescribeAsync(
        IReadOnlyList<Source> sources, bool isExtended, Catalog catalog, CancellationToken cancellation)
    {
        var warnings = new List<Warning>();
        IReadOnlyDictionary<string, TopicView> topicsByName = new Dictionary<string, TopicView>();
        var offsets = new Dictionary<string, GroupOffsets>();
        ILookup<string, HostStatistic>? counts = null;
        try
        {
            topicsByName = await topics.FindAsync([.. sources.Select(source => source.Topic).Distinct()], cancellation);
            if (isExtended)
            {
                counts = await queries.CountRecordsAsync(cancellation);
                var writers = catalog.Queries.Where(query => sources.Any(source => source.Name == query.Sink.Name));
                foreach (var query in writers)
                {
                    // Fetch offsets only for healthy queries; Health is null unless there is a problem.
                    if (queries.StatusOf(query.Id) is { Health: null } status)
                    {
                        var topicOffsets = await topics.OffsetsOfAsync(status.Group, cancellation);
                        offsets[query.Id] = new GroupOffsets(status.Group, topicOffsets);
                    }
                }
            }
            else if (catalog.Queries.Count > 0)
            {
                // Refresh the query states, which descriptions include. In the extended case, CountRecordsAsync does
                // this.
                await queries.RefreshAsync(cancellation);
            }
        }
        catch (ClientException e)
        {
            warnings.Add(new Warning($"Error from Kafka: {e.Message}"));
        }

        return ([.. sources.Select(DescribeWithClusterState)], warnings);

        SourceDescription DescribeWithClusterState(Source source)
        {
            var writers = catalog.Queries.Where(query => query.Sink.Name == source.Name).ToList();
            var readers = catalog.Queries.Where(query => query.Sources.Any(input => input.Name == source.Name))
                .ToList();
            var topicCounts = counts?[source.Topic] ?? [];
            var errorCounts = topicCounts.Where(IsErrorCount).ToList();
            var recordCounts = topicCounts.Where(count => !IsErrorCount(count)).ToList();
            var topic = topicsByName.GetValueOrDefault(source.Topic);
            return Describe(
                source, [.. readers.Select(ToRunningQuery)], [.. writers.Select(ToRunningQuery)], topic) with
            {
                Extended = isExtended,
                Statistics = FormatTotals(recordCounts, "last-message"),
                ErrorStats = FormatTotals(errorCounts, "last-failed"),
                ClusterStatistics = recordCounts,
                ClusterErrorStats = errorCounts,
                QueryOffsetSummaries =
                [
                    .. writers.Where(query => offsets.ContainsKey(query.Id)).Select(query => offsets[query.Id]),
                ],
                SourceConstraints =
                [
                    .. readers.Where(query => query.CreatesSink).Select(query => query.Sink.Name).Distinct(),
                ],
            };
        }
    }

    private static bool IsErrorCount(HostStatistic count) =>
        count.Name.StartsWith(HostStatistic.Failed, StringComparison.Ordinal);

    private RunningQuery ToRunningQuery(Plan query) =>
        QueryResponses.ToRunningQuery(query, queries.StatusOf(query.Id), isPersistent: true);
}
