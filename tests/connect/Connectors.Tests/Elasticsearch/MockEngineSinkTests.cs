using Milena.Connect.Api;
using Milena.Connectors.Elasticsearch;
using Milena.Connectors.Tests.Http;
using Milena.Connectors.Tests.Mqtt;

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
    public async Task A_redirect_is_not_followed()
    {
        await using var sink = await StartAsync();
        Engine.Faults.Enqueue(_ => new TestResponse("", 307, null, ("Location", "/elsewhere")));

        var error = await Assert.ThrowsAsync<ConnectException>(async () =>
        {
            await sink.PutAsync(Record("orders", 0, "a", ("n", 1L)));
            await sink.FlushAsync();
        });

        Assert.Contains("307", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Addresses_with_and_without_TLS_cannot_be_mixed()
    {
        var settings = new Dictionary<string, string?> { ["connection.url"] = "https://127.0.0.1:1,127.0.0.1:2" };

        var error = Assert.Throws<ConfigException>(() => new ElasticsearchSinkConnector().Config.Parse(settings));

        Assert.Contains("https://", error.Message, StringComparison.Ordinal);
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

    [Theory]
    [InlineData("illegal_argument_exception", "Limit of total fields [1000] has been exceeded")]
    [InlineData("document_parsing_exception", "failed to parse: Limit of total fields [1000] has been exceeded")]
    public async Task A_full_mapping_fails_the_task_even_if_malformed_documents_are_ignored(string type, string reason)
    {
        await using var sink = await StartAsync(("behavior.on.malformed.documents", "ignore"));

        var failure = await Assert.ThrowsAsync<ConnectException>(() => WriteWithErrorAsync(sink, 400, type, reason));

        Assert.Contains(reason, failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(900, true)]
    public async Task A_version_beyond_the_partitions_records_is_reported(long version, bool isReported)
    {
        await using var sink = await StartAsync();
        var reason = $"[a]: version conflict, current version [{version}] is higher or equal to the one provided [1]";

        await WriteWithErrorAsync(sink, 409, "version_conflict_engine_exception", reason);

        Assert.Equal(isReported, sink.Reported.ContainsKey("versions"));
    }

    [Theory]
    [InlineData("a", false)]
    [InlineData("b", true)]
    public async Task A_conflict_is_withdrawn_if_the_partition_has_written_that_version(string key, bool staysReported)
    {
        const string Reason = "[a]: version conflict, current version [2] is higher or equal to the one provided [1]";
        await using var sink = await StartAsync();
        await WriteWithErrorAsync(sink, 409, "version_conflict_engine_exception", Reason);

        await sink.PutAsync(Record("orders", 2, key, ("n", 2L)));
        await sink.FlushAsync();

        Assert.Equal(staysReported, sink.Reported["versions"] is not null);
    }

    private protected override SearchEngine CreateEngine() => new MockSearchEngine();

    private async Task WriteWithErrorAsync(RunningSink sink, int status, string type, string reason)
    {
        await sink.PutAsync(Record("orders", 0, "a", ("n", 0L)));
        await sink.FlushAsync();
        var item = $$"""{"status": {{status}}, "error": {"type": "{{type}}", "reason": "{{reason}}"} }""";
        Engine.Faults.Enqueue(_ => new TestResponse($$"""{"errors": true, "items": [{"index": {{item}} }]}"""));
        await sink.PutAsync(Record("orders", 1, "a", ("n", 1L)));
        await sink.FlushAsync();
    }
}
