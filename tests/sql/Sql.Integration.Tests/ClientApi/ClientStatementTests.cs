using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Client.Sql;

namespace Milena.Sql.Integration.Tests.ClientApi;

public sealed class ClientStatementTests
{
    private const string Created = """
        [{"@type":"currentStatus","statementText":"CREATE …","commandId":"stream/RED/create","commandStatus":{"status":"SUCCESS","message":"Created query with ID CSAS_RED_1","queryId":"CSAS_RED_1"},"commandSequenceNumber":8,"warnings":[]}]
        """;

    public static TheoryData<SqlStatement, string> Values()
    {
        var text = "it's; --";
        string? none = null;
        var topic = "o'clock";
        var stream = "My`s";
        var ids = new[] { 1, 2 };
        return new()
        {
            { "SELECT 1", "SELECT 1;" },
            { "SELECT 1; ", "SELECT 1; " },
            { "SELECT 1; -- last", "SELECT 1; -- last" },
            { "SELECT 1 -- last;", "SELECT 1 -- last;\n;" },
            { $"WHERE a = {text}", "WHERE a = 'it''s; --';" },
            { $"WHERE a = {none}", "WHERE a = NULL;" },
            { $"WHERE a IN ({ids})", "WHERE a IN (1, 2);" },
            { $"WITH (KAFKA_TOPIC='{topic}', PARTITIONS={3})", "WITH (KAFKA_TOPIC='o''clock', PARTITIONS=3);" },
            { $"FROM `{stream}`", "FROM `My``s`;" },
            { $"SELECT 5-{-1}", "SELECT 5- -1;" },
            { $"SELECT {1.5}, {1.5m}, {1e300}, {true}", "SELECT 1.5E0, 1.5, 1E+300, TRUE;" },
            { $"SELECT {new DateOnly(2024, 2, 29)}, {new TimeOnly(1, 2, 3)}", "SELECT '2024-02-29', '01:02:03.000';" },
            {
                $"SELECT {new DateTimeOffset(2024, 2, 29, 1, 0, 0, TimeSpan.FromHours(2))}",
                "SELECT '2024-02-28T23:00:00.000';"
            },
            { $"SELECT {new byte[] { 1, 2 }}", "SELECT TO_BYTES('AQI=', 'base64');" },
            {
                $"SELECT * FROM s {(SqlStatement)$"WHERE a = {text}"} LIMIT 1",
                "SELECT * FROM s WHERE a = 'it''s; --' LIMIT 1;"
            },
        };
    }

    [Theory]
    [MemberData(nameof(Values))]
    public void Interpolated_values_are_escaped_as_SQL_literals(SqlStatement statement, string expected) =>
        Assert.Equal(expected, statement.ToString());

    [Fact]
    public void Interpolated_values_that_SQL_cannot_represent_are_rejected()
    {
        var nothing = Array.Empty<int>();
        Assert.Throws<ArgumentException>(() => (SqlStatement)$"SELECT {double.NaN}");
        Assert.Throws<ArgumentException>(() => (SqlStatement)$"WHERE a IN ({nothing})");
        Assert.Throws<ArgumentException>(() => (SqlStatement)$"SELECT 1 /* {"*/ 2"} */");
        Assert.Throws<ArgumentException>(() => (SqlStatement)$"SELECT {new object()}");
    }

    [Fact]
    public async Task Later_statements_send_the_last_command_sequence_number()
    {
        await using var server = await FakeServer.StartAsync(Created);
        using var sql = new SqlClient(server.Address);
        var result = Assert.Single(await sql.ExecuteAsync("CREATE STREAM red AS SELECT * FROM widgets"));
        Assert.Equal(("CSAS_RED_1", "Created query with ID CSAS_RED_1"), (result.QueryId, result.Message));
        await sql.With("a", "b").ExecuteAsync("DROP STREAM red;");
        string[] bodies = [.. server.Requests.Select(request => request.Body)];
        Assert.Equal("""{"ksql":"CREATE STREAM red AS SELECT * FROM widgets;","streamsProperties":{}}""", bodies[0]);
        Assert.Equal(
            """{"ksql":"DROP STREAM red;","streamsProperties":{"a":"b"},"commandSequenceNumber":8}""", bodies[1]);
    }

    [Fact]
    public async Task A_statement_that_the_server_could_not_carry_out_is_an_error()
    {
        await using var server =
            await FakeServer.StartAsync(Created.Replace("SUCCESS", "ERROR", StringComparison.Ordinal));
        using var sql = new SqlClient(server.Address);
        await Assert.ThrowsAsync<SqlClientException>(
            () => sql.ExecuteAsync("CREATE STREAM red AS SELECT * FROM widgets;"));
    }

    [Fact]
    public async Task Errors_have_the_servers_code_and_message()
    {
        await using var server = await FakeServer.StartAsync(
            """{"@type":"statement_error","error_code":40001,"message":"line 1:8: WIDGET does not exist","statementText":"SELECT …","entities":[]}""",
            400);
        using var sql = new SqlClient(server.Address);
        var error = await Assert.ThrowsAsync<SqlClientException>(() => sql.ExecuteAsync("SHOW x"));
        Assert.Equal(
            (40001, "line 1:8: WIDGET does not exist", "SELECT …"), (error.ErrorCode, error.Message, error.Statement));
        error = await Assert.ThrowsAsync<SqlClientException>(async () => await sql.QueryAsync("SELECT 1").CountAsync());
        Assert.Equal(40001, error.ErrorCode);
    }

    [Theory]
    [InlineData(200)]
    [InlineData(404)]
    public async Task A_response_that_is_not_JSON_is_reported_with_its_URL_and_status(int status)
    {
        await using var server = await FakeServer.StartAsync("<html>", status);
        using var sql = new SqlClient(server.Address);
        var error = await Assert.ThrowsAsync<SqlClientException>(() => sql.ListStreamsAsync());
        Assert.Contains(
            $"{server.Address}/ksql responds with status {status}", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("localhost:8088", "http://localhost:8088/")]
    [InlineData("https://sql.example.com/ksql/", "https://sql.example.com/ksql/")]
    [InlineData("https://ann:secret@sql.example.com", "https://sql.example.com/")]
    public void Server_addresses_are_normalized(string typed, string expected) =>
        Assert.Equal(expected, Connection.ParseServerAddress(typed).ToString());

    [Fact]
    public async Task Credentials_in_the_URL_are_sent_as_basic_authentication()
    {
        var seen = "";
        await using var server = await FakeServer.StartAsync((context, _) =>
        {
            seen = context.Request.Headers.Authorization.ToString();
            return context.Response.WriteAsync(Created);
        });
        using var sql =
            new SqlClient(server.Address.Replace("http://", "http://ann:p%40ss@", StringComparison.Ordinal));
        await sql.ExecuteAsync("CREATE …");
        Assert.Equal($"Basic {Convert.ToBase64String("ann:p@ss"u8)}", seen);
    }

    [Theory]
    [InlineData("ftp://localhost")]
    [InlineData("")]
    public void An_invalid_address_is_rejected(string typed) =>
        Assert.Throws<ArgumentException>(() => new SqlClient(typed));

    [Fact]
    public async Task A_paused_query_is_listed_as_paused()
    {
        await using var server = await FakeServer.StartAsync((context, _) => context.Response.WriteAsync(
            """[{"@type":"queries","queries":[{"id":"CSAS_1","statusCount":{"PAUSED":1},"state":"RUNNING"}]}]"""));
        using var sql = new SqlClient(server.Address);
        Assert.Equal("PAUSED", Assert.Single(await sql.ListQueriesAsync()).State);
    }

    [Fact]
    public async Task Sources_topics_queries_and_the_server_are_described()
    {
        await using var server = await FakeServer.StartAsync(
            (context, body) => context.Response.WriteAsync(Respond(context.Request.Path, body)));
        using var sql = new SqlClient(server.Address);
        Assert.Equal([new SqlSource("WIDGETS", "widgets", "KAFKA", "JSON", false)], await sql.ListStreamsAsync());
        Assert.Equal([new SqlSource("COUNTS", "COUNTS", "KAFKA", "JSON", true)], await sql.ListTablesAsync());
        Assert.Equal([new SqlTopic("widgets", 3, 1)], await sql.ListTopicsAsync());
        var query = Assert.Single(await sql.ListQueriesAsync());
        Assert.Equal(
            ("CTAS_1", "PERSISTENT", "RUNNING", "COUNTS"),
            (query.Id, query.Type, query.State, Assert.Single(query.Sinks)));
        var widgets = await sql.DescribeAsync("widgets");
        Assert.Equal(
            [
                new SqlColumn("ID", "STRING", IsKey: true),
                new SqlColumn("PRICE", "DECIMAL(6, 2)"),
                new SqlColumn("MAKERS", "ARRAY<STRUCT<NAME STRING, `age` INTEGER>>")
            ],
            widgets.Columns);
        Assert.Equal(["CTAS_1"], widgets.ReadBy);
        Assert.Equal(new SqlServerInfo("7.9.0", "c", "default_", "RUNNING"), await sql.GetServerInfoAsync());
    }

    private static string Respond(string path, string body) => path == "/info"
        ? """{"KsqlServerInfo":{"version":"7.9.0","kafkaClusterId":"c","ksqlServiceId":"default_","serverStatus":"RUNNING"}}"""
        : JsonDocument.Parse(body).RootElement.GetProperty("ksql").GetString() switch
        {
            "LIST STREAMS;" => """[{"@type":"streams","statementText":"LIST STREAMS;","streams":[{"type":"STREAM","name":"WIDGETS","topic":"widgets","keyFormat":"KAFKA","valueFormat":"JSON","isWindowed":false}]}]""",
            "LIST TABLES;" => """[{"@type":"tables","statementText":"LIST TABLES;","tables":[{"type":"TABLE","name":"COUNTS","topic":"COUNTS","keyFormat":"KAFKA","valueFormat":"JSON","isWindowed":true}]}]""",
            "LIST TOPICS;" => """[{"@type":"kafka_topics","statementText":"LIST TOPICS;","topics":[{"name":"widgets","replicaInfo":[1,1,1]}]}]""",
            "LIST QUERIES;" => """[{"@type":"queries","statementText":"LIST QUERIES;","queries":[{"queryString":"CREATE …","sinks":["COUNTS"],"sinkKafkaTopics":["COUNTS"],"id":"CTAS_1","statusCount":{"RUNNING":1},"queryType":"PERSISTENT","state":"RUNNING"}]}]""",
            "DESCRIBE `WIDGETS`;" => """
                [{"@type":"sourceDescription","statementText":"…","sourceDescription":{"name":"WIDGETS","windowType":null,"type":"STREAM","topic":"widgets","keyFormat":"KAFKA","valueFormat":"JSON",
                "readQueries":[{"id":"CTAS_1","queryString":"…"}],"writeQueries":[],"fields":[{"name":"ID","schema":{"type":"STRING","fields":null,"memberSchema":null},"type":"KEY"},
                {"name":"PRICE","schema":{"type":"DECIMAL","parameters":{"precision":6,"scale":2}}},
                {"name":"MAKERS","schema":{"type":"ARRAY","fields":null,"memberSchema":{"type":"STRUCT","fields":[{"name":"NAME","schema":{"type":"STRING"}},{"name":"age","schema":{"type":"INTEGER"}}]}}}]}}]
                """,
            var other => throw new InvalidOperationException(
                string.Create(CultureInfo.InvariantCulture, $"not expected: {other}")),
        };
}
