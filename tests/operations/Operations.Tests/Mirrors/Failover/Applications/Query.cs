using Milena.Client;
using Milena.Client.Sql;
using Milena.Operations.Mirrors;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Sql.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>Creates and moves one persistent SQL query.</summary>
/// <param name="name">The application's name in the plan.</param>
internal sealed class Query(string name, Deployment deployment)
{
    private string _id = "";

    private string Sink => name.Replace('-', '_').ToUpperInvariant();

    /// <param name="kind"><c>STREAM</c> or <c>TABLE</c>.</param>
    /// <param name="select">Reads the stream <c>orders</c>.</param>
    public async Task CreateAsync(string kind, string select, bool isExactlyOnce)
    {
        using var sql = Connect(deployment.Active);
        var guarantee = isExactlyOnce ? "exactly_once_v2" : "at_least_once";
        await sql.With("auto.offset.reset", "earliest").With("processing.guarantee", guarantee).ExecuteAsync(
            (string)$"""
            CREATE STREAM IF NOT EXISTS orders (id INT, part INT) WITH (KAFKA_TOPIC='{deployment.NameOf(Names.Orders)}', VALUE_FORMAT='JSON');
            CREATE {kind} {Sink} WITH (KAFKA_TOPIC='{deployment.NameOf(Names.OutputOf(name)!)}', PARTITIONS=2) AS {select};
            """);
        _id = (await sql.ListQueriesAsync()).Single(query => query.Sinks.Contains(Sink)).Id;
    }

    /// <summary>Completes when the query has left its group.</summary>
    public async Task PauseAsync(Site site)
    {
        await ExecuteAsync(site, $"PAUSE {_id};");
        await Wait.UntilAsync(async () => (await site.Admin.ListGroupsAsync()).All(group => group.State == "Empty"
            || !group.Id.Contains(site.SqlServiceId, StringComparison.Ordinal)
            || !group.Id.Contains(_id, StringComparison.Ordinal)));
    }

    public Task ResumeAsync() => ExecuteAsync(deployment.Active, $"RESUME {_id};");

    /// <summary>
    /// Waits until the mirror has resumed the query. If the query has never committed at the source, the mirror's
    /// status asks for a RESUME instead.
    /// </summary>
    public async Task WhenResumedAsync()
    {
        await Wait.WhenAsync(
            () => deployment.Target!.RunRoundAsync(Deployment.Mirror),
            async () => !await IsPausedAsync() || await LacksOffsetsAsync());
        if (await LacksOffsetsAsync())
        {
            await ResumeAsync();
        }
    }

    public async Task<bool> IsPausedAsync()
    {
        using var sql = Connect(deployment.Active);
        return (await sql.ListQueriesAsync()).Single(query => query.Id == _id).State == "PAUSED";
    }

    /// <summary>The query's state, errors and offsets in the active cluster.</summary>
    public async Task<string> DescribeAsync()
    {
        using var sql = Connect(deployment.Active);
        var results = await sql.ExecuteAsync((string)$"EXPLAIN {_id}; DESCRIBE {Sink} EXTENDED;");
        return string.Join('\n', results.Select(result => result.Json));
    }

    private static async Task ExecuteAsync(Site site, string statement)
    {
        using var sql = Connect(site);
        await sql.ExecuteAsync(statement);
    }

    private static SqlClient Connect(Site site) => new($"{site.UrlOf(SqlModule.Port)}");

    private async Task<bool> LacksOffsetsAsync() =>
        (await deployment.Target!.Admin.MirrorStatusAsync())
            .SelectMany(status => status.Rounds)
            .SelectMany(round => round.Notes)
            .Any(note => note.Subject == _id && note.Text.Contains("has no offsets", StringComparison.Ordinal));
}
