using Milena.Connectors.Elasticsearch;

namespace Milena.Connectors.Tests.Elasticsearch;

public sealed class MockEngineSinkTests : SearchSinkTests
{
    [Fact]
    public async Task A_retried_operation_preserves_the_order_of_changes_to_its_document()
    {
        ((MockSearchEngine)Engine).ItemFaults.Enqueue((429, "es_rejected_execution_exception"));
        await using var sink = await StartAsync(("write.method", "upsert"));
        await sink.PutAsync(
            Record("orders", 2, "a", ("n", 5L), ("old", true)),
            Record("orders", 3, "b", ("m", 6L)),
            Record("orders", 4, "a", ("n", 7L)));
        await sink.FlushAsync();

        Assert.Equal("""{"n":7,"old":true}""", Engine.SourceOf("orders", "a"));
        Assert.Equal("""{"m":6}""", Engine.SourceOf("orders", "b"));
        Assert.DoesNotContain("\"m\"", Engine.Bulks.Last().Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Conflicting_and_incomplete_settings_are_reported()
    {
        var connector = new ElasticsearchSinkConnector();
        var config = connector.Config.Parse(new Dictionary<string, string?>
        {
            ["connection.url"] = "localhost:9200",
            ["connection.username"] = "me",
            ["data.stream.type"] = "logs",
            ["write.method"] = "upsert",
            ["batch.size"] = "10000",
            ["elastic.https.ssl.keystore.location"] = "x",
            ["topic.to.external.resource.mapping"] = "a:b,a:c",
        });

        var problems = await connector.FindProblemsAsync(config, default);

        Assert.Equal(
            [
                "connection.password", "data.stream.dataset", "elastic.security.protocol", "max.buffered.records",
                "topic.to.external.resource.mapping", "topic.to.external.resource.mapping", "write.method"
            ],
            problems.Select(problem => problem.Name).Order(StringComparer.Ordinal));
    }

    private protected override SearchEngine CreateEngine() => new MockSearchEngine();
}
