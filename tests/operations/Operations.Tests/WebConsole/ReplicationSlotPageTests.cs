using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using Milena.Operations.Connectors;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class ReplicationSlotPageTests(ConsoleFixture console)
{
    private const string Advice = "pg_drop_replication_slot('shop_slot')";

    [SkippableFact]
    public async Task A_stopped_PostgreSQL_source_and_its_deletion_name_the_slot_that_stays()
    {
        using var servers = new BrokenServers();
        using var http = new HttpClient();
        var database = $"{servers.Unreachable}".Split(':');
        var connector = JsonNode.Parse($$"""
            {"name": "left-slot", "initial_state": "STOPPED", "config": {
              "connector.class": "PostgresConnector", "topic.prefix": "left", "slot.name": "shop_slot",
              "database.hostname": "{{database[0]}}", "database.port": "{{database[1]}}",
              "database.user": "shop", "database.dbname": "shop"} }
            """);
        using var created = await http.PostAsJsonAsync(new Uri(console.Connect, "connectors"), connector);
        Assert.True(created.IsSuccessStatusCode, await created.Content.ReadAsStringAsync());
        try
        {
            var page = await console.OpenAsync("connector?name=left-slot");
            await Expect(page.Locator("body")).ToContainTextAsync(Advice);

            await page.GetByRole(AriaRole.Button, new() { Name = "Delete", Exact = true }).ClickAsync();

            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync(Advice);
        }
        finally
        {
            await new ConnectorAdministration(http, console.Connect).DeleteAsync("left-slot");
        }
    }
}
