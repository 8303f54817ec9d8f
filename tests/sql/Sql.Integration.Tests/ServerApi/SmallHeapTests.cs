using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

[Trait("Set", "Full")]
public sealed class SmallHeapTests
{
    [Fact]
    public async Task The_results_of_one_record_may_be_larger_than_the_heap()
    {
        const int Rows = 700;
        var address = $"127.0.0.1:{FreePorts.One()}";
        using var node = new NodeProcess();
        // The heap is limited to 256 MiB, and the query writes 700 rows of 500 kB.
        node.Variables["DOTNET_GCHeapHardLimit"] = "0x10000000";
        node.Start([.. NodeProcess.SmallCoordinators, "--sql-listen", address]);
        using var http = new HttpClient { Timeout = Wait.Timeout };
        var script = "CREATE STREAM s (v STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);"
            + "INSERT INTO s VALUES (LPAD('a', 500000, 'b'));"
            + $"CREATE STREAM big AS SELECT v, EXPLODE(GENERATE_SERIES(1, {Rows})) e FROM s;";
        using var body =
            new StringContent($$$"""{"ksql":"{{{script}}}","streamsProperties":{"auto.offset.reset":"earliest"}}""");
        using var response = await http.PostAsync($"http://{address}/ksql", body);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());

        await using var client = MilenaClient.Connect(node.Address);
        var end = new Dictionary<TopicPartition, OffsetSpec> { [new("BIG", 0)] = OffsetSpec.Latest };
        await Wait.UntilAsync(
            () => client.Admin.ListOffsetsAsync(end), ends => ends.Values.Single().Value.Offset >= Rows);
        Assert.DoesNotContain("OutOfMemory", node.Output, StringComparison.Ordinal);
    }
}
