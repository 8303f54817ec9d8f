using Milena.Model;
using Milena.Operations.Connectors;
using Milena.Operations.Sql;
using Milena.Platform;

namespace Milena.Operations.Diagnostics;

/// <summary>What a service reports of its connectors or queries.</summary>
/// <param name="Problem">Why the service could not be asked; null if it could.</param>
public sealed record Listing<T>(IReadOnlyList<T> Items, string? Problem = null)
{
    /// <summary>
    /// Keeps the earlier items while the service does not respond, so that their problems do not seem resolved.
    /// </summary>
    internal Listing<T> WithFallbackTo(Listing<T> before) =>
        Problem is null ? this : this with { Items = before.Items };

    /// <summary>Of two items with one name, keeps that in the worse condition, or else the other listing's.</summary>
    internal Listing<T> MergeWith(Listing<T>? other, Func<T, string> nameOf, Func<T, Condition> conditionOf)
    {
        if (other is null)
        {
            return this;
        }

        var worst = other.Items.Concat(Items).GroupBy(nameOf).Select(namesakes => namesakes.MinBy(conditionOf)!);
        return new([.. worst], other.Problem ?? Problem);
    }

    public Listing<TOther> Select<TOther>(Func<T, TOther> change) => new([.. Items.Select(change)], Problem);
}

/// <summary>What the checks need to know of a connector.</summary>
/// <param name="Since">When the connector began retrying.</param>
/// <param name="Group">A sink's consumer group; null for a source connector.</param>
public sealed record ConnectorFacts(
    string Name, Condition Condition, string? Reason = null, DateTimeOffset? Since = null, string? Group = null)
{
    private const int MaxReasonLength = 500;

    /// <summary>The drop report of the task with the highest drop ratio; null if no records were dropped.</summary>
    public DropReport? Dropped { get; init; }

    /// <summary>The first report of lost or changed data, after its subject; null if there is none.</summary>
    public string? DataLoss { get; init; }

    public static ConnectorFacts Of(ConnectorStatus status) => new(
        status.Name,
        status.Condition,
        TruncateReason(status.Reason),
        status.RetryingSince,
        status.Group)
    {
        Dropped = status.Tasks.Prepend(status.State).Select(job => job.Dropped).MaxBy(dropped => dropped?.RecentShare),
        DataLoss = TruncateReason(FindDataLoss(status)),
    };

    private static string? FindDataLoss(ConnectorStatus status) => status.Tasks.Prepend(status.State)
        .SelectMany(job => job.Notes)
        .Where(note => DataLossNotes.IsDataLoss(note.Key))
        .Select(note => $"'{note.Key[DataLossNotes.SubjectPrefix.Length..]}': {note.Value}")
        .FirstOrDefault();

    private static string? TruncateReason(string? reason)
    {
        if (reason is null || reason.Length <= MaxReasonLength)
        {
            return reason;
        }

        var length = char.IsHighSurrogate(reason[MaxReasonLength - 1]) ? MaxReasonLength - 1 : MaxReasonLength;
        return $"{reason[..length]}…";
    }
}

/// <summary>
/// The state of a persistent query, for the checks. The failure reason is omitted, because it may quote records that
/// the reader is not authorized to see.
/// </summary>
public sealed record QueryFacts(string Id, Condition Condition, string? Group = null)
{
    /// <summary>The query's drop report, which never quotes records; null if no records were dropped.</summary>
    public DropReport? Dropped { get; init; }

    /// <summary>Whether the query has unread input but has not committed for a long time.</summary>
    public bool IsStalled { get; init; }

    /// <summary>Whether its table has rows that its last rebuild has not computed.</summary>
    public bool HasLeftoverRows { get; init; }

    public static QueryFacts Of(CatalogQuery query) => new(query.Id, GetCondition(query), query.Group)
    {
        Dropped = query.Dropped,
        IsStalled = query.State == "STALLED",
        HasLeftoverRows = query.State == "UNVERIFIED",
    };

    private static Condition GetCondition(CatalogQuery query) => query switch
    {
        { HasFailed: true } => Condition.Failed,
        { State: "PAUSED" or "WAITING" } => Condition.Paused,
        { State: "RETRYING" or "STALLED" } => Condition.Retrying,
        { State: "UNKNOWN" } => Condition.Unknown,
        _ => Condition.Running,
    };
}

/// <summary>
/// The connector or query that uses a consumer group. Deleting that group would make it duplicate or skip records.
/// </summary>
public sealed record GroupOwner(Subject Subject, Condition Condition)
{
    /// <returns>The owners, keyed by group id.</returns>
    public static IReadOnlyDictionary<string, GroupOwner> Of(
        IEnumerable<ConnectorFacts> connectors, IEnumerable<QueryFacts> queries) =>
        connectors.Select(
            connector => (connector.Group,
                Owner: new GroupOwner(new(SubjectKind.Connector, connector.Name), connector.Condition)))
            .Concat(
                queries.Select(
                    query => (query.Group, Owner: new GroupOwner(new(SubjectKind.Query, query.Id), query.Condition))))
            .Where(entry => entry.Group is not null)
            .DistinctBy(entry => entry.Group)
            .ToDictionary(entry => entry.Group!, entry => entry.Owner);
}
