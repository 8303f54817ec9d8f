using Milena.Sql.Execution;
using Milena.Sql.Server.Entities;

namespace Milena.Sql.Server.Running;

/// <summary>Filters topic and query information down to what a user may see.</summary>
internal sealed class UserView(IQueryView queries, ITopicView topics, UserPermissions rights, Catalog catalog)
    : IQueryView, ITopicView
{
    private const string HiddenCause =
        "The cause is hidden, because you may not describe all topics that the query reads.";

    private const string HiddenError = "The cause is hidden, because you may not read all topics that the query reads.";

    /// <summary>Whether errors, which may quote records, are only for users who may read the query's sources.</summary>
    public bool ErrorsNeedRead { get; init; }

    public IReadOnlyList<Plan> PushQueries => [.. queries.PushQueries.Where(rights.MaySee)];

    public Task RefreshAsync(CancellationToken cancellation) => queries.RefreshAsync(cancellation);

    /// <remarks>
    /// If the user may not see all of the query's sources, error messages and drop causes are hidden, because they name
    /// sources and columns.
    /// </remarks>
    public QueryStatus? StatusOf(string query)
    {
        var status = queries.StatusOf(query);
        if (status is null)
        {
            return null;
        }

        if (ErrorsNeedRead && catalog.Queries.Any(plan => plan.Id == query && !rights.MayReadSources(plan)))
        {
            status = HideErrors(status, HiddenError);
        }

        var hasHiddenSources = catalog.Queries.Any(plan => plan.Id == query && !rights.MaySeeSources(plan));
        if (!hasHiddenSources)
        {
            return status;
        }

        var dropped = status.Dropped;
        if (dropped?.Last is { } last)
        {
            dropped = dropped with { Last = new(HiddenCause, Timestamp: last.Timestamp) };
        }

        return HideErrors(status, HiddenCause) with { Dropped = dropped };
    }

    public async Task<ILookup<string, HostStatistic>> CountRecordsAsync(CancellationToken cancellation)
    {
        var statisticsByTopic = await queries.CountRecordsAsync(cancellation);
        var visibleEntries =
            from topic in statisticsByTopic
            where rights.MaySee(topic.Key)
            from statistic in topic
            select (Topic: topic.Key, Statistic: statistic);
        return visibleEntries.ToLookup(entry => entry.Topic, entry => entry.Statistic);
    }

    public async Task<IReadOnlyList<TaskMetadata>> TasksOfAsync(string query, CancellationToken cancellation)
    {
        var tasks = new List<TaskMetadata>();
        foreach (var task in await queries.TasksOfAsync(query, cancellation))
        {
            var visibleOffsets = task.TopicOffsets.Where(offset => rights.MaySee(offset.TopicPartitionEntity.Topic));
            tasks.Add(task with { TopicOffsets = [.. visibleOffsets] });
        }

        return tasks;
    }

    public async Task<IReadOnlyList<TopicView>> ListAsync(CancellationToken cancellation) =>
        [.. (await topics.ListAsync(cancellation)).Where(topic => rights.MaySee(topic.Name))];

    public Task<IReadOnlyDictionary<string, TopicView>> FindAsync(
        IReadOnlyCollection<string> names, CancellationToken cancellation) =>
        topics.FindAsync([.. names.Where(rights.MaySee)], cancellation);

    public Task<IReadOnlyDictionary<string, (int Consumers, int Groups)>> CountReadersAsync(
        CancellationToken cancellation) =>
        topics.CountReadersAsync(cancellation);

    public async Task<IReadOnlyList<TopicOffsets>> OffsetsOfAsync(string group, CancellationToken cancellation) =>
        [.. (await topics.OffsetsOfAsync(group, cancellation)).Where(offsets => rights.MaySee(offsets.KafkaTopic))];

    private static QueryStatus HideErrors(QueryStatus status, string text) =>
        status with { Errors = [.. status.Errors.Select(error => error with { ErrorMessage = text })] };
}
