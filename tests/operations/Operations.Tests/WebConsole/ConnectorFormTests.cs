using Microsoft.Playwright;
using Milena.Client;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class ConnectorFormTests(ConsoleFixture console) : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [SkippableFact]
    public async Task A_source_is_previewed_started_paused_and_deleted()
    {
        await File.WriteAllLinesAsync(_file, ["one apple", "two pears", "three plums"]);
        var page = await console.OpenAsync("connectors");
        await page.GetByRole(AriaRole.Link, new() { Name = "New connector" }).First.ClickAsync();
        await page.GetByRole(AriaRole.Link, new() { NameRegex = new("^FileStreamSource") }).ClickAsync();

        // What is missing is said at its field.
        await page.GetByRole(AriaRole.Button, new() { Name = "Start connector" }).ClickAsync();
        await Expect(page.GetByText("Settings that need a change: Connector name, file, topic")).ToBeVisibleAsync();

        await FillAsync(page, "Connector name", "fruit");
        await FillAsync(page, "file", _file);
        await FillAsync(page, "topic", "my fruit");
        await page.GetByRole(AriaRole.Button, new() { Name = "Start connector" }).ClickAsync();
        await Expect(page.GetByText("Settings that need a change: topic")).ToBeVisibleAsync();
        await FillAsync(page, "topic", "fruit");
        await page.GetByRole(AriaRole.Button, new() { Name = "Preview 10 records" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "three plums" })).ToBeVisibleAsync();
        Assert.DoesNotContain(await console.Client.Admin.ListTopicsAsync(), topic => topic.Name == "fruit");

        await page.GetByRole(AriaRole.Button, new() { Name = "Start connector" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "fruit" })).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Row, new() { NameRegex = new("^0 Running") })).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Pause" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Row, new() { NameRegex = new("^0 Paused") })).ToBeVisibleAsync();

        await page.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByLabel("Type fruit to confirm").EnterAsync("fruit");
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Connectors" })).ToBeVisibleAsync();
    }

    private static async Task FillAsync(IPage page, string label, string value)
    {
        var field = page.GetByLabel(label).First;
        await field.EnterAsync(value);
        await field.PressAsync("Tab");
    }
}
