using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using Microsoft.Playwright;
using Milena.Client.Sql;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Operations.Connectors;
using Milena.Operations.Diagnostics;
using Milena.Operations.Modules.Consoles;
using Milena.Operations.Records.Masking;
using Milena.Operations.Services;
using Milena.Operations.Sql;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.WebConsole;
using Milena.WebConsole.Hosting;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class MaskedFieldTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task Values_are_masked_unless_the_user_is_exempt()
    {
        await using var node = await ServiceNode.StartAsync(
            [ConsoleModule.Port, RegistryModule.Port],
            "milena.http.authentication=basic",
            "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_mia=\"pw\" user_ada=\"pw\";",
            "milena.console.mask.tags=PII",
            "milena.console.mask.fields=peo*:key",
            "milena.console.mask.except=User:ada");
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue(
            "Basic", Convert.ToBase64String("ada:pw"u8));
        var tagged = new
        {
            schema = """{"type":"record","name":"Person","fields":[{"name":"email","type":"string"},{"name":"town","type":"string"}]}""",
            metadata = new { tags = new Dictionary<string, string[]> { ["Person.email"] = ["PII"] } },
        };
        (await http.PostAsJsonAsync(new Uri(node.Registry, "subjects/people-value/versions"), tagged))
            .EnsureSuccessStatusCode();
        // The magic byte, schema ID 1, then two Avro strings, each with a zigzag-encoded length.
        byte[] person = [0, 0, 0, 0, 1, 12, .. "secret"u8, 8, .. "Bern"u8];
        await node.Client.SendAsync("people", "secret", person);
        await node.Client.SendAsync("people", "secret", person);

        var page = await OpenAsync("mia", "topics/people?keys=hex&values=text");
        await Expect(page.GetByText("""{"email":"•••","town":"Bern"}""")).ToHaveCountAsync(2);
        var download = await page.RunAndWaitForDownloadAsync(async () =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Download" }).ClickAsync();
            await page.GetByText("JSON lines").ClickAsync();
        });
        var file = await File.ReadAllTextAsync(await download.PathAsync(), Encoding.UTF8);
        Assert.Contains("""
            "key":"•••","value":{"email":"•••","town":"Bern"}
            """, file, StringComparison.Ordinal);
        await page.GetByRole(AriaRole.Tab, new() { Name = "Statistics" }).ClickAsync();
        await Expect(page.GetByText("Avro: Person")).ToBeVisibleAsync();
        Assert.DoesNotContain("secret", await page.ContentAsync(), StringComparison.Ordinal);

        page = await OpenAsync("ada", "topics/people");
        await Expect(page.GetByText("""{"email":"secret","town":"Bern"}""")).ToHaveCountAsync(2);

        async Task<IPage> OpenAsync(string user, string path)
        {
            var opened = await console.OpenAsync($"http://{user}:pw@{node.Console.Authority}/assets/milena.svg");
            await opened.GotoAsync(new Uri(node.Console, path).AbsoluteUri);
            return opened;
        }
    }

    [Fact]
    public async Task Masking_blocks_connector_previews_and_SQL_that_reads_records()
    {
        await using var session = new UserClusterSession(
            new ClusterClients(console.Client, console.Registry, console.Connect, console.Sql)
            {
                Masks = new MaskRules(["PII"], []),
            },
            ownsClient: false);
        var sql = session.OpenSql()!;
        await sql.ExecuteAsync("show streams;");
        foreach (var statement in new[]
        {
            "PRINT people;",
            "SHOW TOPICS; /* SHOW */ CREATE STREAM copy AS SELECT * FROM people;",
        })
        {
            await AssertRejectedAsync<SqlClientException>(() => sql.ExecuteAsync(statement));
        }

        await AssertRejectedAsync<SqlClientException>(() => sql.OpenQueryAsync("SELECT * FROM people;"));
        await AssertRejectedAsync<ServiceException>(
            () => new ConnectorAdministration(session.Http, console.Connect)
                .PreviewAsync("any", new Dictionary<string, string?>()));
    }

    [Fact]
    public async Task Errors_of_connectors_and_queries_are_hidden_in_statuses_and_alerts()
    {
        const string Hidden = "masked for you";
        using var files = new TestCertificates();
        await using var node = await ServiceNode.StartAsync(
            [ConnectModule.Port, SqlModule.Port], "group.initial.rebalance.delay.ms=0");
        var clients = new ClusterClients(node.Client, Registry: null, node.Connect, node.Sql);
        await using var session =
            new UserClusterSession(clients with { Masks = new MaskRules(["PII"], []) }, ownsClient: false);
        using var http = new HttpClient { Timeout = Wait.Timeout };
        using var sql = new SqlClient(node.Sql.AbsoluteUri);
        await sql.ExecuteAsync("""
            CREATE STREAM cards (n INT) WITH (KAFKA_TOPIC='cards', VALUE_FORMAT='JSON', PARTITIONS=1);
            SET 'ksql.fail.on.deserialization.error'='true';
            CREATE STREAM copies AS SELECT * FROM cards;
            """);
        var settings = new Dictionary<string, string>
        {
            ["connector.class"] = "FileStreamSink",
            ["topics"] = "cards",
            ["file"] = Path.Combine(files.Folder, "cards"),
            ["trace"] = "a setting",
        };
        (await http.PutAsJsonAsync(new Uri(node.Connect, "connectors/cards/config"), settings))
            .EnsureSuccessStatusCode();
        await node.Client.SendAsync<string, string>("cards", null, "no JSON");

        var connectors = new ConnectorAdministration(session.Http, node.Connect);
        var listed = await Wait.UntilAsync(() => connectors.ListAsync(), all => all is [{ IsFailed: true }]);
        var details = await connectors.GetAsync("cards");
        var described = await session.OpenSql()!.ExecuteAsync("DESCRIBE CONNECTOR `cards`;");
        var queries = await Wait.UntilAsync(
            () => SqlCatalog.LoadQueriesAsync(session.OpenSql()!), all => all is [{ Failure: not null }]);
        var health = await Wait.UntilAsync(
            () => session.GetHealthAsync(Wait.Timeout, Wait.Token()), report => report.Alerts.Any(IsOfConnector));

        Assert.Contains(Hidden, listed[0].Reason, StringComparison.Ordinal);
        Assert.DoesNotContain("Tolerance", details.Status.Reason ?? "", StringComparison.Ordinal);
        Assert.DoesNotContain("Tolerance", $"{described[0].Json}", StringComparison.Ordinal);
        Assert.Contains(Hidden, queries[0].Failure!.Message, StringComparison.Ordinal);
        Assert.Contains(Hidden, health.Alerts.First(IsOfConnector).Finding.Problem, StringComparison.Ordinal);
        Assert.Equal("a setting", details.Settings["trace"]);

        static bool IsOfConnector(Alert alert) => alert.Id == "FailedConnectors cards";
    }

    [Fact]
    public void No_page_reads_records_without_the_masks()
    {
        var folder = Checkout.PathOf("src", "operations", "WebConsole", "Components");
        string[] unmaskedReads = ["new TopicReader(", "new RecordDecoder(", ".CreateConsumer"];
        Assert.DoesNotContain(Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories), HasUnmaskedRead);

        bool HasUnmaskedRead(string file)
        {
            var text = File.ReadAllText(file);
            return unmaskedReads.Any(text.Contains);
        }
    }

    private static async Task AssertRejectedAsync<T>(Func<Task> request)
        where T : Exception =>
        Assert.Contains(
            "masks fields for you", (await Assert.ThrowsAnyAsync<T>(request)).Message, StringComparison.Ordinal);
}
