using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Sql.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>Persistent queries over the orders. The result is what a pull query reads from the last one.</summary>
/// <param name="statements">
/// They read the stream <c>@_in</c>, and fill <c>@_out</c> with the columns <c>buyer</c> and <c>total</c>. An
/// <c>@</c> stands for the job's name, and a <c>#</c> for its topic.
/// </param>
internal sealed class SqlJob(string topic, Deployment deployment, string statements) : Workload(topic, deployment)
{
    private const string Source = """
        CREATE STREAM @_in (customer STRING KEY, id INT, buyer STRING, amount BIGINT)
        WITH (KAFKA_TOPIC='#', VALUE_FORMAT='JSON');
        """;

    public bool IsExactlyOnce { get; init; }

    private string Name => Topic.Replace('-', '_').ToUpperInvariant();

    public override async Task CreateAsync()
    {
        await base.CreateAsync();
        using var sql = Connect();
        var session = IsExactlyOnce ? sql.With("processing.guarantee", "exactly_once_v2") : sql;
        await session.With("auto.offset.reset", "earliest").ExecuteAsync(InsertNames(Source + statements));
    }

    public override async Task<List<int>> ReadResultAsync()
    {
        using var sql = Connect();
        return await sql.QueryAsync(InsertNames("SELECT buyer, total FROM @_out"))
            .SelectMany(row => Order.SplitTotal(row.Get<string>(0), row.Get<long>(1)))
            .ToListAsync();
    }

    public override async Task<string> ReadStatusAsync()
    {
        var lines = new List<string>();
        foreach (var query in await ListQueriesAsync())
        {
            var explained = JsonObject.Create((await ExecuteAsync($"EXPLAIN {query.Id};"))[0].Json)!;
            var errors = explained["queryDescription"]!["queryErrors"]!.AsArray();
            lines.Add($"{query.Id} is {query.State}. {errors.LastOrDefault()?["errorMessage"]}");
        }

        return string.Join('\n', lines);
    }

    public override Task ContinueAsync(string command) => ExecuteAsync(command);

    public override async Task WhenCommittedAsync()
    {
        var ends = await Site.GetEndOffsetsAsync(Topic);
        await Wait.UntilAsync(
            async () => await Site.Admin.ListGroupOffsetsAsync((await ListGroupsAsync()).Select(group => group.Id)),
            groups => groups.Values.Values.Any(
                offsets => ends.All(end => offsets.GetValueOrDefault(end.Key).Offset == end.Value)));
    }

    public override async Task StopJobAsync()
    {
        foreach (var query in await ListQueriesAsync())
        {
            await ExecuteAsync($"PAUSE {query.Id};");
        }

        await Wait.UntilAsync(ListGroupsAsync, groups => groups.TrueForAll(group => group.State == "Empty"));
    }

    public override async Task ResumeJobAsync()
    {
        foreach (var query in (await ListQueriesAsync()).Where(query => query.State == "PAUSED"))
        {
            await ExecuteAsync($"RESUME {query.Id};");
        }
    }

    private string InsertNames(string text) =>
        text.Replace("@", Name, StringComparison.Ordinal).Replace("#", Topic, StringComparison.Ordinal);

    private bool IsOwn(string id) => id.Contains($"{Name}_", StringComparison.Ordinal);

    private async Task<List<GroupListing>> ListGroupsAsync() =>
        [.. (await Site.Admin.ListGroupsAsync()).Where(group => IsOwn(group.Id))];

    private async Task<List<SqlRunningQuery>> ListQueriesAsync()
    {
        using var sql = Connect();
        return [.. (await sql.ListQueriesAsync()).Where(query => IsOwn(query.Id))];
    }

    private async Task<IReadOnlyList<SqlResult>> ExecuteAsync(string statement)
    {
        using var sql = Connect();
        return await sql.ExecuteAsync(statement);
    }

    private SqlClient Connect() => new($"{Site.UrlOf(SqlModule.Port)}");
}
