using Milena.Http;
using Milena.Security;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

/// <summary>
/// Creating a view requires Read on every source, including those of subqueries, and Create and Write on its topic.
/// </summary>
public sealed class ViewAuthorizationTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Views_and_push_queries_require_Read_on_all_source_topics()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "rights_");
        await sql.RunAsync("""
            CREATE STREAM mine (n INT) WITH (KAFKA_TOPIC='bob_mine', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM secret (n INT) WITH (KAFKA_TOPIC='secret', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE MATERIALIZED VIEW shared WITH (kafka_topic = 'bob_shared') AS SELECT count(*) FROM secret;
            """);
        var node = await sql.NodeAsync();
        var bob = new UserPermissions(new HttpCaller(Principal.User("bob"), "127.0.0.1", new OwnTopics()));
        var noSettings = new Dictionary<string, string>();

        foreach (var query in new[]
        {
            "SELECT n FROM mine WHERE n IN (SELECT n FROM secret)",
            "SELECT wrong::text FROM secret",
        })
        {
            await AssertDeniedAsync(
                "Read", () => SubmitAsync($"CREATE MATERIALIZED VIEW v WITH (kafka_topic = 'bob_v') AS {query}"));
            await AssertDeniedAsync("Read", () => SubmitAsync($"CREATE TABLE v WITH (KAFKA_TOPIC='bob_v') AS {query}"));
            await AssertDeniedAsync(
                "Read",
                () => node.QueryAsync((Select)node.Engine.Parse($"{query} EMIT CHANGES")[0], noSettings, bob, default));
        }

        await AssertDeniedAsync("Write", () => SubmitAsync("CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM mine"));
        await AssertDeniedAsync("Delete", () => SubmitAsync("DROP MATERIALIZED VIEW shared"));
        await SubmitAsync("CREATE MATERIALIZED VIEW v WITH (kafka_topic = 'bob_v') AS SELECT count(*) FROM mine");

        var explained =
            await node.RespondAsync(new Explain(node.Engine.Queries[0].Id, null), new Session([], []), bob, default);
        var description = Assert.IsType<QueryDescriptionEntity>(explained).QueryDescription;
        Assert.Equal("", description.StatementText + description.ExecutionPlan + description.Topology);
        Assert.Equal("", bob.FilterVisible(node.Engine.Catalog).Find("SHARED").View!.Text);

        Task SubmitAsync(string statement) =>
            node.SubmitAsync(node.Engine.Parse(statement)[0], noSettings, bob, default);
    }

    private static async Task AssertDeniedAsync(string operation, Func<Task> run) =>
        Assert.Contains(
            $"denied to {operation}",
            (await Assert.ThrowsAsync<RejectedException>(run)).Message,
            StringComparison.Ordinal);

    /// <summary>Allows all but Delete on the topics whose names begin with bob.</summary>
    private sealed class OwnTopics : IAuthorizer
    {
        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
            resource.Name.StartsWith("bob", StringComparison.Ordinal) && operation != Operation.Delete;

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) => false;
    }
}
