using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Support;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class OverviewPageTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task The_overview_links_to_the_brokers_and_their_disks()
    {
        var page = await console.OpenAsync("");
        await page.WhenInteractiveAsync();
        await page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Link, new() { Name = "Brokers" }).ClickAsync();
        await Expect(page.Locator("td[data-label=Version]")).ToHaveTextAsync(new Regex(@"^\d+\.\d+"));
        await Expect(page.Locator("td[data-label=CPU]")).ToContainTextAsync("%");
        await page.GetByRole(AriaRole.Row)
            .Filter(new() { HasText = "127.0.0.1" })
            .GetByRole(AriaRole.Link)
            .ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Broker 1", Level = 1 })).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Columnheader, new() { Name = "Free" })).ToBeVisibleAsync();
        await Expect(page.Locator(".chart-plot")).ToHaveCountAsync(4);
    }

    [SkippableFact]
    public async Task A_user_without_DescribeConfigs_sees_counts_of_visible_topics_and_no_traffic()
    {
        var closed = await console.GetOrStartClosedNodeAsync();
        await closed.AllowAsync("uma", AclOperation.Describe);
        await closed.Client.Admin.CreateTopicAsync("uma-connect-cables", 3);
        await closed.Client.Admin.CreateTopicAsync("uma-connect-offsets", 2);
        var page = await closed.OpenAsync(console, "uma", "");
        await page.WhenInteractiveAsync();
        await Expect(page.GetByText("Traffic, CPU and memory are unknown.")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Partitions 3 and 2 internal" }).ClickAsync();
        await Expect(page.GetByText("Topics: 1 · partitions: 3")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Brokers", Exact = true }).ClickAsync();
        await Expect(page.Locator("td[data-label=Traffic]")).ToHaveTextAsync("unknown");
    }

    /// <remarks>
    /// Checks the HTML before any script has run. The test polls, because a newly started node needs time to collect
    /// its first cluster snapshot.
    /// </remarks>
    [Fact]
    public async Task The_overview_is_prerendered_in_the_first_response()
    {
        using var http = new HttpClient();
        var page = await Wait.UntilAsync(
            () => http.GetStringAsync(console.Console),
            html => html.Contains("of 1 in the cluster", StringComparison.Ordinal));
        Assert.Contains("Groups with the highest lag", page, StringComparison.Ordinal);
    }
}
