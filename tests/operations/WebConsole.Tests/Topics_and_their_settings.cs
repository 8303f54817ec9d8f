using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Milena.WebConsole.Tests;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class Topics_and_their_settings(ConsoleFixture console)
{
    [SkippableFact]
    public async Task A_topic_is_created_changed_and_deleted()
    {
        var page = await console.OpenAsync("topics");
        await page.GetByRole(AriaRole.Button, new() { Name = "Create topic" }).ClickAsync();
        await page.GetByLabel("Name", new() { Exact = true }).FillAsync("journey-topic");
        await page.GetByLabel("Partitions", new() { Exact = true }).FillAsync("2");
        await page.GetByRole(AriaRole.Button, new() { Name = "Create", Exact = true }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "journey-topic", Level = 1 })).ToBeVisibleAsync();
        await console.Client.SendAsync("journey-topic", "key", "value");

        // What the broker refuses is told at the field; what it takes stands there afterwards.
        await page.GetByRole(AriaRole.Tab, new() { Name = "Configuration" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Change retention.ms" }).ClickAsync();
        await page.GetByLabel("retention.ms", new() { Exact = true }).FillAsync("soon");
        await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Expect(page.GetByText("Invalid value soon")).ToBeVisibleAsync();
        await page.GetByLabel("retention.ms", new() { Exact = true }).FillAsync("7200000");
        await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "retention.ms" }).Filter(new() { HasText = "this topic" })).ToContainTextAsync("7200000");

        await page.GetByRole(AriaRole.Button, new() { Name = "Delete", Exact = true }).ClickAsync();
        var question = page.GetByRole(AriaRole.Dialog);
        await Expect(question).ToContainTextAsync("records: 1");
        await question.GetByLabel("Type journey-topic to confirm").FillAsync("journey-topic");
        await question.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Topics", Level = 1 })).ToBeVisibleAsync();
        await page.GetByLabel("Search by name").FillAsync("journey-topic");
        await Expect(page.GetByText("No topic has “journey-topic” in its name.")).ToBeVisibleAsync();
    }
}
