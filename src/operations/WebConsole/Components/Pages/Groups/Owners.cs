using Milena.Client.Sql;
using Milena.Operations;
using Milena.Operations.Diagnostics;
using Milena.Operations.Services;
using Milena.Operations.Sql;
using Milena.WebConsole.Components.Pages.Connectors;
using Milena.WebConsole.Components.Shared;
using Milena.WebConsole.Hosting;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Pages.Groups;

/// <summary>The connectors and queries that groups belong to.</summary>
/// <param name="Problem">Why a service has not reported its groups; null if all have.</param>
internal sealed record Owners(IReadOnlyDictionary<string, GroupOwner> ByGroup, string? Problem = null)
{
    /// <summary>Short, so that groups are still shown when Connect or SQL does not respond.</summary>
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(3);

    public static Owners None { get; } = new(new Dictionary<string, GroupOwner>());

    public static async Task<Owners> FindAsync(ClusterAccess cluster, CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(Timeout);
        using var sql = cluster.OpenSql();
        var connectorsRequest = ToListingAsync(Workers.ConnectorsOf(cluster)?.ListAsync(deadline.Token));
        var queriesRequest = ToListingAsync(sql is null ? null : SqlCatalog.LoadQueriesAsync(sql, deadline.Token));
        var connectors = await connectorsRequest;
        var queries = await queriesRequest;
        return new(
            GroupOwner.Of(connectors.Items.Select(ConnectorFacts.Of), queries.Items.Select(QueryFacts.Of)),
            connectors.Problem ?? queries.Problem);
    }

    /// <summary>
    /// Returns the warning to show before a group's offsets are changed or deleted; null for an application's group.
    /// </summary>
    public string? WarningFor(string group)
    {
        if (ByGroup.GetValueOrDefault(group) is { Subject: var owner })
        {
            var format = owner.Kind == SubjectKind.Connector ? GroupTexts.ChangingConnector : GroupTexts.ChangingQuery;
            return string.Format(null, format, owner.Name);
        }

        return Problem is null ? null : string.Format(null, GroupTexts.OwnerUnknown, Problem);
    }

    private static async Task<Listing<T>> ToListingAsync<T>(Task<IReadOnlyList<T>>? response)
    {
        try
        {
            return new(response is null ? [] : await response);
        }
        catch (Exception e)
            when (e is ServiceException or SqlClientException or HttpRequestException or OperationCanceledException)
        {
            return new([], Failures.Describe(e));
        }
    }
}
