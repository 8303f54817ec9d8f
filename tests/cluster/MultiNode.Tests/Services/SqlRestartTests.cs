using System.Net.Http.Json;
using Milena.Client;
using Milena.Node;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Services;

/// <summary>
/// When all nodes stop together, no coordinator is left to record that their queries left the consumer groups.
/// </summary>
[Trait("Set", "Full")]
public sealed class SqlRestartTests
{
    private const string Group = "_confluent-ksql-default_query_CTAS_COUNTS_1";

    private static readonly int[] Nodes = [1, 2, 3];

    private static readonly string[] Settings =
    [
        "--sql-listen", "127.0.0.1:0",
        "--set", "group.initial.rebalance.delay.ms=0",
        "--set", "offsets.topic.num.partitions=1",
        "--set", "transaction.state.log.num.partitions=1",
        "--set", "ksql.streams.processing.guarantee=exactly_once_v2",
        "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
    ];

    [Fact]
    public async Task After_a_full_restart_each_node_replaces_its_old_group_member_and_records_are_counted_once()
    {
        await using var cluster = new InProcessCluster(Nodes) { Modules = NodeModules.All };
        using var http = new HttpClient { Timeout = Wait.Timeout };
        await Task.WhenAll(Nodes.Select(id => cluster.StartAsync(id, more: Settings)));
        using var created = await PostAsync("/ksql", """
            CREATE STREAM parts (colour STRING) WITH (KAFKA_TOPIC='parts', VALUE_FORMAT='JSON', PARTITIONS=3, REPLICAS=3);
            CREATE TABLE counts AS SELECT colour, COUNT(*) AS n FROM parts GROUP BY colour;
            """);
        created.EnsureSuccessStatusCode();
        var before = await WaitForNewMembersAsync([]);
        await InsertAndExpectCountAsync(1);

        await Task.WhenAll(Nodes.Select(cluster.StopAsync));
        await Task.WhenAll(Nodes.Select(id => cluster.StartAsync(id, more: Settings)));
        var after = await WaitForNewMembersAsync([.. before.Select(member => member.Id)]);
        Assert.Equal(
            ["node1", "node2", "node3"], after.Select(member => member.InstanceId).Order(StringComparer.Ordinal));
        await InsertAndExpectCountAsync(2);

        Task<HttpResponseMessage> PostAsync(string path, string ksql) =>
            http.PostAsJsonAsync(new Uri(cluster[1].AddressOf(SqlModule.Port)!, path), new { ksql });

        async Task<IReadOnlyList<MemberDescription>> WaitForNewMembersAsync(HashSet<string> oldMemberIds)
        {
            await using var client = cluster[1].CreateClient();
            IReadOnlyList<MemberDescription> members = [];
            await Wait.WhenAsync(
                cluster.NextChange,
                async () =>
                {
                    members = (await client.Admin.DescribeGroupsAsync([Group])).Values.GetValueOrDefault(Group)?.Members
                        ?? [];
                    return members.Count(member => !oldMemberIds.Contains(member.Id)) == Nodes.Length;
                },
                () => $"all nodes are members: {string.Join(", ", members)}");
            return members;
        }

        async Task InsertAndExpectCountAsync(int count)
        {
            using var inserted = await PostAsync("/ksql", "INSERT INTO parts VALUES ('RED');");
            inserted.EnsureSuccessStatusCode();
            var rows = "";
            await Wait.UntilAsync(
                async () =>
                {
                    using var response = await PostAsync("/query", "SELECT * FROM counts;");
                    rows = await response.Content.ReadAsStringAsync();
                    return rows.Contains($"""["RED",{count}]""", StringComparison.Ordinal);
                },
                () => $"RED is counted {count} times: {rows}");
        }
    }
}
