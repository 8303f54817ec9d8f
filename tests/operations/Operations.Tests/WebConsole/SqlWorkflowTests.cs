using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Operations.Connectors;
using Milena.Operations.Records;
using Milena.Operations.Schemas;
using Milena.Operations.Sql;
using Milena.Schemas.Serdes;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class SqlWorkflowTests(ConsoleFixture console)
{
    private const string Avro = """{"type":"record","name":"Sale","fields":[{"name":"price","type":"int"}]}""";

    [SkippableFact]
    public async Task Internal_Connect_topics_are_not_offered_as_stream_sources()
    {
        await console.Client.Admin.CreateTopicAsync("connect-cables", 1);
        // The worker creates its topics for the first connector.
        using var http = new HttpClient();
        var connectors = new ConnectorAdministration(http, console.Connect);
        await connectors.CreateAsync(new Dictionary<string, string?>
        {
            ["name"] = "cables",
            ["connector.class"] = "FileStreamSource",
            ["topic"] = "connect-cables",
            ["file"] = Path.Combine(Path.GetTempPath(), "milena-never-written.txt"),
        });
        await connectors.DeleteAsync("cables");
        Assert.Contains(await console.Client.Admin.ListTopicsAsync(), topic => topic.Name == "connect-configs");
        var page = await console.OpenAsync("sql?tab=topics&search=connect-c");
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Make a stream for connect-cables" }))
            .ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Make a stream for connect-configs" }))
            .ToHaveCountAsync(0);
    }

    [SkippableFact]
    public async Task A_topic_gets_a_stream_a_chart_and_a_query_that_is_explained()
    {
        await console.Client.Admin.CreateTopicAsync("room.heat", 1);
        await console.Client.SendAsync("room.heat", "hall", """{"at":"2026-05-01T12:00:00Z","degrees":20}""");
        await console.Client.SendAsync("room.heat", "hall", """{"at":"2026-05-01T13:00:00Z","degrees":21.5}""");

        var page = await console.OpenAsync("sql?tab=topics&search=room.heat");
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Make a stream for room.heat" }))
            .ToBeVisibleAsync();
        var editor = await ConsoleFixture.WaitForSqlEditorAsync(page);
        await editor.FillAsync("SELECT * FROM room_heat;");
        await editor.PressAsync("Control+Enter");
        await page.GetByText("room.heat is a topic.").GetByRole(AriaRole.Button).ClickAsync();
        await page.GetByText("The columns are guessed from the newest records of room.heat (2).")
            .AssertShownWithoutNoticeAsync();
        await Expect(editor).ToHaveValueAsync(new System.Text.RegularExpressions.Regex("`DEGREES` DOUBLE"));
        await editor.PressAsync("Control+Enter");
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "21.5" })).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Img, new() { Name = "DEGREES over time" })).ToBeVisibleAsync();

        await editor.FillAsync("CREATE STREAM room_warm AS SELECT * FROM room_heat WHERE degrees > 21;");
        await editor.PressAsync("Control+Enter");
        await Expect(page.GetByText("Created query")).ToBeVisibleAsync();
        await page.GotoAsync(new Uri(console.Console, "sql?search=room_warm").AbsoluteUri);
        await page.GetByText("ROOM_HEAT → ROOM_WARM").ClickAsync();
        await Expect(page.GetByText("It reads ROOM_HEAT and writes ROOM_WARM, until it is terminated."))
            .ToBeVisibleAsync();
    }

    [Theory]
    [InlineData("draft-names", """{"select":1,"a b":true,"id":2,"ID":3,"rowtime":4,"x`y":5}""", "k|1|true|2|3|4|5")]
    [InlineData(
        "draft-nested",
        """{"a":{"b":[{"c":1},{"d":2.5}]},"e":{},"f":null}""",
        """k|{"B":[{"C":1,"D":null},{"C":null,"D":2.5}]}|{}|""")]
    [InlineData(
        "draft-mixed", "{\"a\":1,\"b\":123456789012345678901}\n{\"a\":\"x\"}\nbroken", "k|1|123456789012345678901")]
    [InlineData("1-draft-text", "a line of a log", "k|a line of a log")]
    public async Task A_generated_CREATE_STREAM_statement_reads_the_sampled_records(
        string topic, string values, string firstRow)
    {
        await console.Client.Admin.CreateTopicAsync(topic, 1);
        foreach (var value in values.Split('\n'))
        {
            await console.Client.SendAsync(topic, "k", value);
        }

        Assert.Equal(firstRow, string.Join('|', (await RunDraftAsync(topic)).Rows[0]));
    }

    [Theory]
    [InlineData("draft-avro", "draft-avro-value", true)]
    [InlineData("draft-by-record", "draft.Sale", true)]
    [InlineData("draft-empty", "draft-empty-value", false)]
    public async Task A_generated_CREATE_STREAM_statement_takes_its_columns_from_the_schema(
        string topic, string subject, bool hasRecord)
    {
        await console.Client.Admin.CreateTopicAsync(topic, 1);
        using var http = new HttpClient();
        using var response = await http.PostAsJsonAsync(
            new Uri(console.Registry, $"subjects/{subject}/versions"), new { schema = Avro });
        var id = (int)(await response.Content.ReadFromJsonAsync<JsonObject>())!["id"]!;
        if (hasRecord)
        {
            // The magic byte, the 4-byte schema ID, then the price 7 in zigzag encoding.
            await console.Client.SendAsync(topic, "k", new byte[] { 0, 0, 0, (byte)(id >> 8), (byte)id, 14 });
        }

        var output = await RunDraftAsync(topic);
        Assert.Equal("PRICE", output.Columns[^1].Name, ignoreCase: true);
        Assert.Equal(hasRecord ? ["k|7"] : [], output.Rows.Select(row => string.Join('|', row)));
    }

    private async Task<StatementOutput> RunDraftAsync(string topic)
    {
        using var http = new HttpClient();
        using var schemas = new SchemaRegistryClient(console.Registry.AbsoluteUri);
        using var sql = new SqlClient(console.Sql.AbsoluteUri);
        var draft = await StreamDraft.MakeAsync(
            topic,
            SqlCatalog.Empty,
            new TopicReader(console.Client, schemas),
            new SubjectRegistry(http, console.Registry));
        var session = new SqlSession(sql);
        await session.RunAsync($"{draft!.Statement} SELECT * FROM `{draft.Name}`;", CancellationToken.None);
        var output = session.Runs[0].Output;
        Assert.True(output.Failure is null, $"{draft.Statement} {output.Failure}");
        return output;
    }
}
