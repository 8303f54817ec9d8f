using System.Reflection;
using Microsoft.AspNetCore.Components;
using Microsoft.Playwright;
using Milena.Client;
using Milena.WebConsole;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class NavigationTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task Back_returns_to_the_previous_tab()
    {
        await console.Client.SendAsync("went-back", "key", "the first tab");
        var page = await console.OpenAsync("topics/went-back");
        await page.GetByRole(AriaRole.Tab, new() { Name = "Partitions" }).ClickAsync();
        await Expect(page.Locator("main[data-address$='tab=partitions']")).ToBeVisibleAsync();

        await page.GoBackAsync();

        await Expect(page.GetByText("the first tab")).ToBeVisibleAsync();

        // A value of the wrong type counts as absent.
        await page.EvaluateAsync("Blazor.navigateTo('topics/went-back?tab=partitions&page=last')");
        await Expect(page.GetByText("In sync", new() { Exact = true })).ToBeVisibleAsync();
    }

    [Fact]
    public void No_component_reads_the_query_by_the_attribute_that_freezes_pages()
    {
        const BindingFlags all = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        var properties = typeof(ConsoleServer).Assembly.GetTypes().SelectMany(type => type.GetProperties(all));

        Assert.DoesNotContain(properties, property => property.IsDefined(typeof(SupplyParameterFromQueryAttribute)));
    }

    [SkippableFact]
    public async Task A_failure_is_shown_and_the_menu_keeps_working()
    {
        await console.Client.SendAsync("failing-page", "key", "value");
        var page = await console.OpenAsync("topics/failing-page");
        await page.EvaluateAsync("() => { milena.copy = milena.keep = () => { throw new Error('planted'); }; }");

        // Within a page.
        await page.GetByRole(AriaRole.Button, new() { Name = "Details of partition" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Copy as JSON" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "This page has failed" })).ToBeVisibleAsync();
        await OpenFromMenuAsync(page, "Groups");

        // Outside of a page, which ends the connection.
        await page.GetByRole(AriaRole.Button, new() { Name = "Dark colours" }).ClickAsync();
        await Expect(page.GetByText("no longer updates")).ToBeVisibleAsync();
        await OpenFromMenuAsync(page, "Brokers");
        await Expect(page.GetByText("no longer updates")).ToBeHiddenAsync();
    }

    private static async Task OpenFromMenuAsync(IPage page, string name)
    {
        await page.Locator(".console-menu").GetByRole(AriaRole.Link, new() { Name = name, Exact = true }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = name, Level = 1 })).ToBeVisibleAsync();
    }
}
