using System.Net;
using System.Security.Cryptography;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.WebConsole;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class PartitionMovePageTests(ConsoleFixture browser)
{
    private const string ThrottledReplicas = "leader.replication.throttled.replicas";

    [SkippableFact]
    public async Task A_move_shows_its_progress_and_is_cancelled_only_where_changes_are_allowed()
    {
        Skip.IfNot(TestProfile.IsNightly, "Only with PROFILE=nightly.");
        await using var cluster = await InProcessCluster.StartedAsync(nodes: 2);
        await using var client = MilenaClient.Connect(cluster.BootstrapServers);
        var holder = await CreateThrottledTopicAsync(client);
        var other = 3 - holder;
        await using var server = await OpenConsoleAsync(client, isReadOnly: false);
        await using var readOnlyServer = await OpenConsoleAsync(client, isReadOnly: true);

        var page = await browser.OpenAsync(new Uri(server.Address, "topics/orders?tab=partitions").AbsoluteUri);
        await Button(page, "Move orders-0").ClickAsync();
        await page.GetByLabel($"Broker {holder}").ClickAsync();
        await Expect(page.GetByText("Choose at least one broker")).ToBeVisibleAsync();
        await page.GetByLabel($"Broker {other}").ClickAsync();
        await Expect(page.GetByText($"orders-0: {holder} → {other}")).ToBeVisibleAsync();
        await Button(page, "Move").ClickAsync();
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Moving partitions" })).ToContainTextAsync("MB");

        var readOnlyPage = await browser.OpenAsync(new Uri(readOnlyServer.Address, "brokers").AbsoluteUri);
        await readOnlyPage.GetByRole(AriaRole.Link, new() { Name = "orders-0" }).ClickAsync();
        await Expect(readOnlyPage.GetByRole(AriaRole.Tabpanel)).ToContainTextAsync("Moving partitions");
        await Expect(readOnlyPage.GetByRole(AriaRole.Tabpanel).GetByRole(AriaRole.Button)).ToHaveCountAsync(0);

        await Button(page, "Cancel the move of orders-0").ClickAsync();
        await Button(page, "Cancel the move").ClickAsync();
        await page.WhenNoticeIsShownAsync("The move of orders-0 is cancelled.");
        await Expect(page.GetByText("Moving partitions")).ToHaveCountAsync(0);
        Assert.Empty(await client.Admin.ListReassignmentsAsync());

        // An open page would keep connecting to the port, which another test may get.
        await Task.WhenAll(page.CloseAsync(), readOnlyPage.CloseAsync());
    }

    /// <returns>The broker that has the only replica.</returns>
    private static async Task<int> CreateThrottledTopicAsync(MilenaClient client)
    {
        await client.Admin.CreateTopicAsync(
            "orders", 1, 1, configs: new Dictionary<string, string> { [ThrottledReplicas] = "*" });
        for (var record = 0; record < 20; record++)
        {
            await client.SendAsync("orders", "key", Convert.ToHexString(RandomNumberGenerator.GetBytes(250_000)));
        }

        var holder = (await client.Admin.DescribeTopicAsync("orders")).Partitions[0].Replicas[0];
        await client.Admin.AlterConfigAsync(ConfigResource.Broker(holder), "leader.replication.throttled.rate", "1");
        return holder;
    }

    private static async Task<ConsoleServer> OpenConsoleAsync(MilenaClient client, bool isReadOnly)
    {
        var server = await ConsoleServer.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        server.Open(new ClusterClients(client, null, null, null) { IsReadOnly = isReadOnly });
        return server;
    }

    private static ILocator Button(IPage page, string name) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });
}
