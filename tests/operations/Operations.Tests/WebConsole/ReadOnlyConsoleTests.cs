using Microsoft.Playwright;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Connect.Modules;
using Milena.Operations.Connectors;
using Milena.Operations.Modules.Consoles;
using Milena.Operations.Services;
using Milena.WebConsole;
using Milena.WebConsole.Hosting;
using Milena.Wire;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class ReadOnlyConsoleTests(ConsoleFixture console)
{
    private const string Error = "This console is read-only.";

    [SkippableFact]
    public async Task Shows_records_and_offers_no_change()
    {
        await using var node =
            await ServiceNode.StartAsync([ConsoleModule.Port, ConnectModule.Port], "milena.console.read-only=true");
        await node.Client.SendAsync("orders", "key", "a value to look at");

        var page = await console.OpenAsync(new Uri(node.Console, "topics/orders").AbsoluteUri);
        await Expect(page.GetByText("a value to look at")).ToBeVisibleAsync();
        await Expect(page.GetByText("Read-only", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(page.Locator(".page-actions button")).ToHaveCountAsync(0);

        // A read-only console may not call the validation API, so it cannot ask which settings are secrets.
        using var http = new HttpClient();
        await new ConnectorAdministration(http, node.Connect).CreateAsync(new Dictionary<string, string?>
        {
            ["name"] = "shown",
            ["connector.class"] = "FileStreamSource",
            ["topic"] = "nothing",
            ["file"] = Path.Combine(Path.GetTempPath(), "milena-never-written.txt"),
            ["key.converter"] = "org.apache.kafka.connect.storage.StringConverter",
        });
        await page.GotoAsync(new Uri(node.Console, "connector?name=shown").AbsoluteUri);
        await Expect(page.GetByRole(AriaRole.Row, new() { Name = "key.converter" }))
            .ToContainTextAsync("StringConverter");
    }

    [Fact]
    public async Task The_session_rejects_every_modifying_request()
    {
        await console.Client.Admin.CreateTopicAsync("read-only");
        var client = MilenaClient.Connect(new ReadOnlyTransport(new TcpTransport()), console.Address);
        await using var session = new UserClusterSession(
            new ClusterClients(client, console.Registry, console.Connect, console.Sql) { IsReadOnly = true },
            ownsClient: true);
        var sql = session.OpenSql()!;

        await AssertRejectedAsync<ClientException>(() => client.Admin.DeleteTopicAsync("read-only"));
        await AssertRejectedAsync<ClientException>(() => client.SendAsync("read-only", "key", "value").AsTask());
        await AssertRejectedAsync<ServiceException>(
            () => new ConnectorAdministration(session.Http, console.Connect).DeleteAsync("any", default));
        await AssertRejectedAsync<SqlClientException>(
            () => sql.ExecuteAsync(
                "SHOW TOPICS; /* SHOW */ CREATE STREAM ro (a INT) WITH (KAFKA_TOPIC='read-only', VALUE_FORMAT='JSON');"));
        using var body = new StringContent("""{"schema":"\"int\""}""", null, "application/json");
        using var registered =
            await session.Http.PostAsync(new Uri(console.Registry, "subjects/read-only-value/versions"), body);
        Assert.Contains(Error, await registered.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        await sql.ExecuteAsync("-- a question\nshow streams;");
        Assert.Equal("read-only", (await client.Admin.DescribeTopicAsync("read-only")).Name);
    }

    private static async Task AssertRejectedAsync<T>(Func<Task> change)
        where T : Exception =>
        Assert.Contains(Error, (await Assert.ThrowsAnyAsync<T>(change)).Message, StringComparison.Ordinal);
}
