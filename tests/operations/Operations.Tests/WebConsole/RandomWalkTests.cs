using System.Net;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Model;
using Milena.Operations.Connectors;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.WebConsole;

namespace Milena.Operations.Tests.WebConsole;

/// <remarks>A walk has a node of its own, because the links that a seed chooses from depend on the data.</remarks>
[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class RandomWalkTests(ConsoleFixture browser)
{
    private static readonly int StepCount = TestProfile.IsNightly ? 250 : 25;

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 1, nightly: 4)];

    /// <remarks>Even seeds do not wait for pages to load.</remarks>
    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    public async Task No_page_freezes_or_logs_an_error(int seed)
    {
        var page = await browser.OpenAsync("assets/milena.svg");
        await using var node = await ServiceNode.StartAsync(
            [RegistryModule.Port, ConnectModule.Port, SqlModule.Port],
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found=true",
            "sasl.jaas.config=PlainLoginModule required user_root=secret;",
            $"milena.connect.files.folders={Path.GetTempPath()}",
            "transaction.state.log.num.partitions=1");
        await CreateResourcesAsync(node);
        using var logs = new CapturedLogs { MinLevel = LogLevel.Warning };
        await using var server = await ConsoleServer.BindAsync(new IPEndPoint(IPAddress.Loopback, 0), logs);
        server.Open(new ClusterClients(node.Client, node.Registry, node.Connect, node.Sql)
        {
            Handler = CreateHandler(),
        });
        page.PageError += (_, error) => logs.Messages.Add($"In the browser: {error}");
        await page.GotoAsync(new Uri(server.Address, "topics/orders").AbsoluteUri);

        var walk = new RandomWalk(page, seed, isHasty: seed % 2 == 0);
        await walk.WhenShownAsync(mustHaveLoaded: true);
        for (var step = 0; step < StepCount; step++)
        {
            var stall = await Record.ExceptionAsync(walk.TakeStepAsync);

            // A page shows what fails while it loads, and does not log it.
            var shownErrors = await page.Locator("main .mud-alert-text-error, #blazor-error-ui:visible")
                .AllInnerTextsAsync();
            List<string> errors = [.. logs.Messages, .. shownErrors];
            Assert.True(
                stall is null && errors.Count == 0,
                $"{string.Join('\n', errors)}\n{stall}\nAt {page.Url} after:\n{string.Join('\n', walk.Steps.TakeLast(15))}");
        }

        // An open page would keep connecting to the port, which another test may get.
        await page.CloseAsync();
    }

    private static SocketsHttpHandler CreateHandler() =>
        new() { Credentials = new NetworkCredential("root", "secret") };

    private static async Task CreateResourcesAsync(ServiceNode node)
    {
        var admin = node.Client.Admin;
        await admin.CreateTopicAsync("orders", partitions: 2);
        await admin.CreateTopicAsync("lines");
        await node.Client.SendAsync("orders", "ada", """{"total":7}""", partition: 0);
        var offsets = new Dictionary<TopicPartition, long> { [new("orders", 0)] = 0 };
        (await admin.AlterGroupOffsetsAsync("billing & <shipping>/1", offsets)).ThrowIfFailed();
        var rule = new AclRule(AclResourceType.Topic, "ord", "User:*", AclOperation.All, Pattern: AclPattern.Prefixed);
        (await admin.CreateAclsAsync([rule])).ThrowIfFailed();

        using var http = new HttpClient(CreateHandler());
        foreach (var type in new[] { "int", "long" })
        {
            using var schema = new StringContent($$"""{"schema":"\"{{type}}\""}""", null, "application/json");
            using var response = await http.PostAsync(new Uri(node.Registry, "subjects/lines-key/versions"), schema);
            response.EnsureSuccessStatusCode();
        }

        await new ConnectorAdministration(http, node.Connect).CreateAsync(new Dictionary<string, string?>
        {
            ["name"] = "lines",
            ["connector.class"] = "FileStreamSource",
            ["topic"] = "lines",
            ["file"] = Path.Combine(Path.GetTempPath(), "milena-never-written.txt"),
        });
        using var sqlHttp = new HttpClient(CreateHandler()) { BaseAddress = node.Sql };
        using var sql = new SqlClient(sqlHttp);
        await sql.ExecuteAsync("""
            CREATE STREAM orders (total INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
            CREATE STREAM large AS SELECT * FROM orders WHERE total > 5;
            """);
    }
}
