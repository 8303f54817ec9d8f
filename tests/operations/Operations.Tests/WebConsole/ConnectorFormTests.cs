using Microsoft.Playwright;
using Milena.Client;
using Milena.Operations.Connectors;
using Milena.WebConsole.Components.Pages.Connectors;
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
        await page.GetByLabel("Search by system or format").EnterAsync("TAIL file");
        await Expect(page.Locator(".gallery > a")).ToHaveCountAsync(1);
        await page.GetByRole(AriaRole.Link, new() { Name = "Lines of a file" }).ClickAsync();

        // Submitting the empty form reports the missing settings.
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

    [SkippableFact]
    public async Task Pasted_JSON_fills_the_form_and_keeps_its_initial_state()
    {
        var json = $$$"""
            {"name": "pasted", "initial_state": "STOPPED", "config": {"connector.class": "FileStreamSource", "topic": "pasted",
            "file": "{{{_file.Replace('\\', '/')}}}", "value.converter.colour": "red"}}
            """;
        var page = await console.OpenAsync("connector/edit");
        await page.GetByRole(AriaRole.Link, new() { Name = "Paste JSON" }).ClickAsync();
        await PasteAsync("{\n oops");
        await Expect(page.Locator(".mud-alert")).ToContainTextAsync("Line 2, column 2");
        await PasteAsync("""{"connector.class": "NoSuchSink"}""");
        await Expect(page.Locator(".mud-alert")).ToContainTextAsync("NoSuchSink");
        await PasteAsync(json);
        await Expect(page.GetByLabel("value.converter.colour")).ToHaveValueAsync("red");
        await page.GetByRole(AriaRole.Button, new() { Name = "Start connector" }).ClickAsync();
        await Expect(page.GetByText("Stopped", new() { Exact = true })).ToBeVisibleAsync();

        using var http = new HttpClient();
        await new ConnectorAdministration(http, console.Connect).DeleteAsync("pasted");

        async Task PasteAsync(string text)
        {
            await FillAsync(page, "Configuration as JSON", text);
            await page.GetByRole(AriaRole.Button, new() { Name = "Continue" }).ClickAsync();
        }
    }

    [Fact]
    public async Task Built_in_connectors_have_console_descriptions_and_plugins_supply_their_own()
    {
        using var http = new HttpClient();
        var plugins = await new ConnectorAdministration(http, console.Connect).ListPluginsAsync();
        Assert.NotEmpty(plugins);
        Assert.All(
            plugins,
            plugin => Assert.EndsWith(
                ".", PluginLabel.Of(plugin with { Description = null }).Description, StringComparison.Ordinal));

        var tape = new ConnectorPlugin("com.acme.TapeSinkConnector", "sink", "1");
        Assert.Equal(new PluginLabel(tape, "Tape Sink", tape.Class), PluginLabel.Of(tape));
        var pluginWithBuiltInName = new ConnectorPlugin("Acme.HttpSink", "sink", "1")
        {
            IsInstalled = true,
            Title = "Acme",
            Description = "Calls Acme.",
        };
        Assert.Equal(
            new PluginLabel(pluginWithBuiltInName, "Acme", "Calls Acme."), PluginLabel.Of(pluginWithBuiltInName));
    }

    private static async Task FillAsync(IPage page, string label, string value)
    {
        var field = page.GetByLabel(label).First;
        await field.EnterAsync(value);
        await field.PressAsync("Tab");
    }
}
