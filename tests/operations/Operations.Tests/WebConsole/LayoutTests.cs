using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Support;
using Milena.WebConsole;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class LayoutTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task Every_entry_of_the_menu_leads_to_its_page()
    {
        var page = await console.OpenAsync("");
        await page.WhenInteractiveAsync();
        foreach (var name in new[]
        {
            "Topics", "Groups", "Schemas", "Connectors", "SQL", "Flow", "Brokers", "Overview",
        })
        {
            await page.GetByRole(AriaRole.Navigation)
                .GetByRole(AriaRole.Link, new() { Name = name, Exact = true })
                .ClickAsync();
            await Expect(page.GetByRole(AriaRole.Heading, new() { Name = name, Level = 1 })).ToBeVisibleAsync();
        }
    }

    [SkippableFact]
    public async Task The_menu_marks_the_section_of_a_page()
    {
        var page = await console.OpenAsync("schemas");
        await page.WhenInteractiveAsync();
        (string, string)[] sections =
            [
                ("schema/edit", "Schemas"),
                ("connector/edit", "Connectors"),
                ("connector/plugins", "Plug-ins"),
                ("group?id=a/b", "Groups"),
            ];
        foreach (var (path, section) in sections)
        {
            await page.EvaluateAsync("path => Blazor.navigateTo(path)", path);
            await Expect(page.Locator(".console-menu .mud-nav-link:is(.active, .console-section > *)"))
                .ToHaveTextAsync([section]);
        }
    }

    /// <remarks>A search starts after a short delay, during which the user may navigate to another page.</remarks>
    [SkippableFact]
    public async Task A_delayed_search_does_not_navigate_back_to_the_page_that_the_user_left()
    {
        var page = await console.OpenAsync("group");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Groups", Level = 1 })).ToBeVisibleAsync();
        await page.EvaluateAsync(
            "milena.search(new URL('/topics', location).href, new URL('/topics?q=late', location).href)");
        await page.EvaluateAsync("milena.search(location.href, new URL('/groups?q=typed', location).href)");
        await Expect(page).ToHaveURLAsync(new Regex("/groups\\?q=typed$"));
        await Expect(page.GetByLabel("Search by name")).ToHaveValueAsync("typed");
    }

    [SkippableFact]
    public async Task A_disconnected_page_shows_an_alert_and_reconnects()
    {
        var listen = new IPEndPoint(IPAddress.Loopback, FreePorts.One());
        var clients = new ClusterClients(console.Client, null, null, null);
        IPage page;
        await using (var server = await ConsoleServer.BindAsync(listen))
        {
            server.Open(clients);
            page = await console.OpenAsync(new Uri(server.Address, "topics").AbsoluteUri);
            await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Topics", Level = 1 })).ToBeVisibleAsync();
            await Expect(page.GetByRole(AriaRole.Alert)).ToBeHiddenAsync();
        }

        // A call that the disconnect has interrupted can show a second alert, until the page reconnects.
        await Expect(page.GetByRole(AriaRole.Alert).First)
            .ToHaveTextAsync(
                "The node does not respond. This page shows what it last knew, and reconnects by itself when the node is back.");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Topics", Level = 1 })).ToBeVisibleAsync();

        await using var restartedServer = await ConsoleServer.BindAsync(listen);
        restartedServer.Open(clients);
        await Expect(page.GetByRole(AriaRole.Alert)).ToHaveCountAsync(0);
        await page.GetByRole(AriaRole.Navigation)
            .GetByRole(AriaRole.Link, new() { Name = "Groups", Exact = true })
            .ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Groups", Level = 1 })).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task Times_are_shown_in_the_browser_time_zone_until_UTC_is_selected()
    {
        await console.Client.Admin.CreateTopicAsync(
            "zones", configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
        await console.Client.SendAsync(
            "zones", "summer", "1", timestamp: new DateTimeOffset(2024, 7, 1, 12, 0, 0, TimeSpan.Zero));
        await console.Client.SendAsync(
            "zones", "winter", "2", timestamp: new DateTimeOffset(2025, 1, 1, 12, 0, 0, TimeSpan.Zero));
        var page = await console.OpenAsync("topics/zones", zone: "Europe/Berlin");
        await Expect(page.GetByText("2024-07-01 14:00:00.000+02:00")).ToBeVisibleAsync();
        await Expect(page.GetByText("2025-01-01 13:00:00.000+01:00")).ToBeVisibleAsync();

        await page.GetByRole(AriaRole.Button, new() { Name = "Show times in UTC" }).ClickAsync();
        await Expect(page.GetByText("2024-07-01 12:00:00.000Z")).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task An_unknown_URL_shows_the_not_found_page()
    {
        var page = await console.OpenAsync("no/such/page");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "There is no such page" })).ToBeVisibleAsync();
    }
}
