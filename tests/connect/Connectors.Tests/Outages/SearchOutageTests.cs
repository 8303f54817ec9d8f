using System.Globalization;
using System.Text.Json.Nodes;
using Milena.Connect.Api;
using Milena.Connectors.Elasticsearch;
using Milena.Connectors.Tests.Elasticsearch;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.Outages;

[Trait("Set", "Full")]
public sealed class SearchOutageTests(OpenSearchServer server) : IClassFixture<OpenSearchServer>
{
    [SkippableTheory]
    [MemberData(nameof(ServiceOutageTests.Cases), MemberType = typeof(ServiceOutageTests))]
    public async Task OpenSearch_gets_each_good_record_once(Outage outage, int seed)
    {
        await using var engine = await server.CreateEngine().StartAsync();

        await RunAsync(engine, outage, seed, () =>
        {
            var (name, value) = outage switch
            {
                Outage.ReadOnly => ("blocks.write", "true"),
                Outage.Full => ("blocks.read_only_allow_delete", "true"),
                _ => ("default_pipeline", "missing"),
            };
            server.Run("PUT", "/orders/_settings", $$"""{"index.{{name}}": "{{value}}"}""");
            return ActiveOutage.Until(() => server.Run("PUT", "/orders/_settings", $$"""{"index.{{name}}": null}"""));
        });
    }

    [Theory]
    [MemberData(nameof(ServiceOutageTests.Cases), MemberType = typeof(ServiceOutageTests))]
    public async Task The_mock_gets_each_good_record_once(Outage outage, int seed)
    {
        await using var engine = await new MockSearchEngine().StartAsync();
        var item = outage switch
        {
            Outage.ReadOnly => """{"index": {"status": 403, "error": {"type": "cluster_block_exception"}}}""",
            Outage.Full => """{"index": {"status": 429, "error": {"type": "cluster_block_exception"}}}""",
            _ => """{"index": {"status": 400, "error": {"type": "illegal_argument_exception", "reason": "pipeline [x] does not exist"}}}""",
        };

        await RunAsync(engine, outage, seed, () =>
        {
            engine.Faults.Enqueue(Fail);
            return ActiveOutage.Until(engine.Faults.Clear);
        });

        TestResponse Fail(Func<TestResponse> write)
        {
            engine.Faults.Enqueue(Fail);
            var items = Enumerable.Repeat(item, engine.Bulks.Last().Body.Count('\n') / 2);
            return new TestResponse(
                new JsonObject { ["errors"] = true, ["items"] = JsonNode.Parse($"[{string.Join(',', items)}]") }
                    .ToJsonString());
        }
    }

    private static async Task RunAsync(SearchEngine engine, Outage outage, int seed, Func<ActiveOutage> begin)
    {
        engine.Create("orders", """{"properties": {"number": {"type": "long"}}}""");
        using var link = new FaultyLink(engine.Address.Port);
        await OutageScenario.RunAsync(new Target(engine, link, begin), outage, seed);
    }

    private sealed class Target(SearchEngine engine, FaultyLink link, Func<ActiveOutage> begin) : SinkTarget
    {
        public override SinkConnector Connector => new ElasticsearchSinkConnector();

        public override IEnumerable<(string Name, string Value)> Settings =>
        [
            ("connection.url", $"http://127.0.0.1:{link.Port}"),
            ("behavior.on.malformed.documents", "warn"),
            ("errors.log.enable", "true"),
            ("max.retries", "0"),
            ("read.timeout.ms", "600000"),
            ("connection.timeout.ms", "600000"),
        ];

        public override Task<ActiveOutage> BeginAsync(Outage outage) => Task.FromResult(outage switch
        {
            Outage.Slow => link.Begin(outage, [("read.timeout.ms", "100"), ("connection.timeout.ms", "100")]),
            Outage.Gone => link.Begin(outage),
            _ => begin(),
        });

        public override Task<IEnumerable<int>> ReadIdsAsync(int last) =>
            Task.FromResult(engine.IdsOf("orders").Select(id => int.Parse(id, CultureInfo.InvariantCulture)));
    }
}
