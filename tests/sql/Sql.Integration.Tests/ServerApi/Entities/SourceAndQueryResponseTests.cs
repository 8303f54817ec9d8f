using Milena.Sql.Server.Entities;

namespace Milena.Sql.Integration.Tests.ServerApi.Entities;

public sealed class SourceAndQueryResponseTests
{
    private const string RedQuery = """
        {"queryString":"CREATE STREAM widgets_red AS SELECT * FROM widgets WHERE colour='RED';","sinks":["WIDGETS_RED"],"sinkKafkaTopics":["WIDGETS_RED"],"id":"CSAS_WIDGETS_RED_0","statusCount":{"RUNNING":2},"queryType":"PERSISTENT","state":"RUNNING"}
        """;

    private readonly StatementHarness _harness = StatementHarness.WithWidgets();

    [Fact]
    public async Task List_streams_and_tables()
    {
        Assert.Equal(
            """{"@type":"streams","statementText":"show streams;","streams":[{"type":"STREAM","name":"WIDGETS","topic":"widgets","keyFormat":"KAFKA","valueFormat":"JSON","isWindowed":false},{"type":"STREAM","name":"WIDGETS_RED","topic":"WIDGETS_RED","keyFormat":"KAFKA","valueFormat":"JSON","isWindowed":false}]}""",
            await _harness.GetJsonAsync("show streams;"));
        Assert.Equal(
            """{"@type":"tables","statementText":"LIST TABLES;","tables":[{"type":"TABLE","name":"HEAVY","topic":"HEAVY","keyFormat":"KAFKA","valueFormat":"JSON","isWindowed":true}]}""",
            await _harness.GetJsonAsync("LIST TABLES"));
    }

    [Fact]
    public async Task List_queries_with_the_status_of_each_node()
    {
        _harness.Memory.Statuses["CTAS_HEAVY_1"] = new QueryStatus(
            new Dictionary<string, string> { ["one:8088"] = "RUNNING", ["two:8088"] = "ERROR" }, "g", []);
        var queries = (await _harness.QueryAsync<QueryList>("SHOW QUERIES")).Queries;
        Assert.Equal(["CSAS_WIDGETS_RED_0", "CTAS_HEAVY_1"], queries.Select(query => query.Id));
        Assert.Equal("ERROR", queries[1].State);
        Assert.Equal(1, queries[1].StatusCount["ERROR"]);
        Assert.Contains(RedQuery, await _harness.GetJsonAsync("SHOW QUERIES"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Describe_a_stream_with_its_columns_and_queries()
    {
        Assert.Equal(
            """{"@type":"sourceDescription","statementText":"DESCRIBE widgets_red;","sourceDescription":{"name":"WIDGETS_RED","windowType":null,"readQueries":[],"writeQueries":["""
                + RedQuery + """],"fields":["""
            + """{"name":"ID","schema":{"type":"INTEGER","fields":null,"memberSchema":null},"type":"KEY"},{"name":"COLOUR","schema":{"type":"STRING","fields":null,"memberSchema":null}},"""
            + """{"name":"WEIGHT_G","schema":{"type":"DECIMAL","fields":null,"memberSchema":null,"parameters":{"precision":6,"scale":2}}},"""
            + """{"name":"TAGS","schema":{"type":"ARRAY","fields":null,"memberSchema":{"type":"STRING","fields":null,"memberSchema":null}}},"""
            + """{"name":"PLACE","schema":{"type":"STRUCT","fields":[{"name":"X","schema":{"type":"DOUBLE","fields":null,"memberSchema":null}}],"memberSchema":null}},"""
            + """{"name":"HEAD","schema":{"type":"BYTES","fields":null,"memberSchema":null}}"""
            + """],"type":"STREAM","timestamp":"","statistics":"","errorStats":"","extended":false,"keyFormat":"KAFKA","valueFormat":"JSON","topic":"WIDGETS_RED","partitions":3,"replication":1"""
            + ""","statement":"CREATE STREAM widgets_red AS SELECT * FROM widgets WHERE colour='RED';","queryOffsetSummaries":[],"sourceConstraints":[],"clusterStatistics":[],"clusterErrorStats":[]}}""",
            await _harness.GetJsonAsync("DESCRIBE widgets_red"));
    }

    [Fact]
    public async Task DESCRIBE_lists_dependent_sources_and_header_columns()
    {
        var widgets = (await _harness.QueryAsync<SourceDescriptionEntity>("DESCRIBE widgets")).SourceDescription;
        Assert.Equal(["WIDGETS_RED", "HEAVY"], widgets.SourceConstraints);
        Assert.Equal(["CSAS_WIDGETS_RED_0", "CTAS_HEAVY_1"], widgets.ReadQueries.Select(query => query.Id));
        Assert.Equal(
            ("HEAD", "h", "HEADER"), (widgets.Fields[^1].Name, widgets.Fields[^1].HeaderKey, widgets.Fields[^1].Type));
    }

    [Fact]
    public async Task DESCRIBE_EXTENDED_shows_query_offsets()
    {
        var table = Assert.Single(
            (await _harness.QueryAsync<SourceDescriptionList>("DESCRIBE TABLES EXTENDED")).SourceDescriptions);
        Assert.Equal(("TUMBLING", true), (table.WindowType, table.Extended));
        var offsets = Assert.Single(table.QueryOffsetSummaries);
        Assert.Equal("group-of-CTAS_HEAVY_1", offsets.GroupId);
        Assert.Equal(new PartitionOffsets(0, 0, 12, 10), Assert.Single(Assert.Single(offsets.TopicSummaries).Offsets));
    }

    [Fact]
    public async Task DESCRIBE_suggests_a_name_that_differs_only_in_case()
    {
        _harness.Run("CREATE STREAM `Parts` (a INT) WITH (KAFKA_TOPIC='parts', VALUE_FORMAT='JSON', PARTITIONS=1)");
        Assert.Equal(
            "There is no stream or table 'PARTS'.\nDid you mean \"Parts\" (STREAM)?",
            (await Assert.ThrowsAsync<SqlException>(() => _harness.GetEntityAsync("DESCRIBE parts"))).Message);
    }

    [Fact]
    public async Task Explain_a_query_that_runs()
    {
        var query = (await _harness.QueryAsync<QueryDescriptionEntity>("EXPLAIN CTAS_HEAVY_1")).QueryDescription;
        Assert.Equal(
            ("CTAS_HEAVY_1", "TUMBLING", "PERSISTENT", "group-of-CTAS_HEAVY_1", "RUNNING"),
            (query.Id, query.WindowType, query.QueryType, query.ConsumerGroupId, query.State));
        Assert.Equal(["WIDGETS"], query.Sources);
        Assert.Equal(["HEAVY"], query.Sinks);
        Assert.Contains("(topics: [widgets])", query.Topology, StringComparison.Ordinal);
        Assert.Equal("RUNNING", query.KsqlHostQueryStatus["two:8088"]);
        Assert.Equal(
            " > [ SINK ] | Schema: `COLOUR` STRING KEY, `N` BIGINT\n\t\t > [ PROJECT ] | Schema: `COLOUR` STRING KEY, `N` BIGINT\n\t\t\t\t > [ AGGREGATE ]\n\t\t\t\t\t\t > [ GROUP_BY ]\n\t\t\t\t\t\t\t\t > [ SOURCE ] | Schema: ",
            query.ExecutionPlan[..query.ExecutionPlan.IndexOf("`ID`", StringComparison.Ordinal)]);
        Assert.Equal(
            "No query has the id CSAS_NO_1. SHOW QUERIES lists the ids.",
            (await Assert.ThrowsAsync<SqlException>(() => _harness.GetEntityAsync("EXPLAIN csas_no_1"))).Message);
    }

    [Theory]
    [InlineData("SELECT colour FROM widgets WHERE weight_g > 120 EMIT CHANGES", "PUSH", "COLOUR", 0)]
    [InlineData("SELECT id, colour FROM widgets", "PULL", "ID COLOUR", 0)]
    [InlineData(
        "CREATE STREAM blue AS SELECT id, colour FROM widgets WHERE colour='BLUE'", "PERSISTENT", "ID COLOUR", 1)]
    [InlineData(
        "INSERT INTO widgets_red SELECT * FROM widgets_red", "PERSISTENT", "ID COLOUR WEIGHT_G TAGS PLACE HEAD", 1)]
    public async Task Explain_a_query_without_running_it(string statement, string kind, string fields, int sinks)
    {
        var query = (await _harness.QueryAsync<QueryDescriptionEntity>($"EXPLAIN {statement}")).QueryDescription;
        Assert.Equal(
            (statement + ";", kind, fields, sinks),
            (query.StatementText, query.QueryType, string.Join(' ', query.Fields.Select(field => field.Name)),
                query.Sinks.Count));
        if (kind == "PULL")
        {
            Assert.Contains("[ SOURCE ] | Schema: `ID` INTEGER KEY", query.ExecutionPlan, StringComparison.Ordinal);
        }
        else
        {
            Assert.Contains("Source: ", query.Topology, StringComparison.Ordinal);
        }

        Assert.Null(query.State);
        Assert.Equal(2, _harness.Memory.Statuses.Count);
        Assert.DoesNotContain("BLUE", _harness.Memory.Partitions.Keys);
    }
}
