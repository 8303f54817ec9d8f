using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Connectors;
using Milena.Support;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class ConnectorOffsetTests(ConsoleFixture console) : IDisposable
{
    private readonly string _file = Path.GetTempFileName();
    private readonly HttpClient _http = new();

    private ConnectorAdministration Connectors => new(_http, console.Connect);

    public void Dispose()
    {
        _http.Dispose();
        File.Delete(_file);
    }

    [SkippableFact]
    public async Task Offsets_of_a_stopped_source_can_be_moved_and_deleted_after_a_warning()
    {
        await File.WriteAllTextAsync(_file, "one\ntwo\n");
        await console.Client.Admin.CreateTopicAsync("moved-lines", 1);
        await CreateAsync("moved-source", "FileStreamSource", ("topic", "moved-lines"));
        await using var lines = console.Client.CreateConsumer<string, string>();
        lines.Assign(new Dictionary<TopicPartition, long> { [new("moved-lines", 0)] = 1 });
        await lines.NextAsync(Wait.Token());
        var page = await console.OpenAsync("connector?name=moved-source");
        await Button(page, "Stop").ClickAsync();
        await page.GetByRole(AriaRole.Row, new() { Name = "position: 8" })
            .GetByRole(AriaRole.Button, new() { Name = "Move" })
            .ClickAsync();

        var dialog = page.GetByRole(AriaRole.Dialog);
        await Expect(dialog).ToContainTextAsync("writes records to its topics a second time");
        // The worker would take null as a deletion.
        await dialog.GetByLabel("Offset").EnterAsync("null");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Move" }).ClickAsync();
        await Expect(dialog).ToContainTextAsync("An offset is a JSON object");
        await dialog.GetByLabel("Offset").EnterAsync("""{"position":4}""");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Move" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "position: 4" })).ToBeVisibleAsync();

        await Button(page, "Delete offsets").ClickAsync();
        await Expect(dialog).ToContainTextAsync("a second time");
        await dialog.GetByLabel("Type moved-source to confirm").EnterAsync("moved-source");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Delete offsets" }).ClickAsync();
        await Expect(page.GetByText("The connector has stored no offsets.")).ToBeVisibleAsync();
        await Connectors.DeleteAsync("moved-source");
    }

    [SkippableFact]
    public async Task A_group_page_links_to_its_sink_and_an_offset_reset_replays_the_previewed_records()
    {
        await console.Client.Admin.CreateTopicAsync("moved-rows", 1);
        await console.Client.SendAsync("moved-rows", "key", "one");
        await console.Client.SendAsync("moved-rows", "key", "two");
        await CreateAsync(
            "moved-sink", "FileStreamSink", ("topics", "moved-rows"), ("consumer.override.group.id", "moved-readers"));
        await Wait.UntilAsync(async () => (await File.ReadAllLinesAsync(_file)).Length == 2);

        var page = await console.OpenAsync("group?id=moved-readers");
        await Expect(page.GetByText("Belongs to the connector"))
            .ToContainTextAsync("moved-sink · ", new() { UseInnerText = true });
        var dialog = page.GetByRole(AriaRole.Dialog);
        await Button(page, "Delete group").ClickAsync();
        await Expect(dialog).ToContainTextAsync(new Regex("belongs to the connector moved-sink.*twice or left out"));
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
        await Button(page, "Reset offsets").ClickAsync();
        await Expect(dialog).ToContainTextAsync(new Regex("belongs to the connector moved-sink.*twice or left out"));
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "moved-sink", Exact = true }).ClickAsync();

        await Expect(Button(page, "Move offsets")).ToBeDisabledAsync();
        await Button(page, "Stop").ClickAsync();
        await Button(page, "Move offsets").ClickAsync();
        await Expect(dialog).ToContainTextAsync("a second time");
        await Expect(dialog.GetByRole(AriaRole.Status)).ToHaveTextAsync("Records that are read again: 2. Skipped: 0.");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Reset offsets" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "kafka_offset: 0" })).ToBeVisibleAsync();
        await Button(page, "Resume").ClickAsync();
        await Wait.UntilAsync(async () => await File.ReadAllLinesAsync(_file) is ["one", "two", "one", "two"]);
        await Connectors.DeleteAsync("moved-sink");
    }

    [SkippableFact]
    public async Task Offset_reset_warns_when_the_sink_stores_its_own_offsets()
    {
        await console.Client.Admin.CreateTopicAsync("once-rows", 1);
        await CreateAsync(
            "once-sink",
            "JdbcSink",
            ("topics", "once-rows"),
            ("connection.url", $"jdbc:sqlite:{_file}"),
            ("milena.exactly.once", "true"));
        var page = await console.OpenAsync("connector?name=once-sink");
        await Button(page, "Stop").ClickAsync();
        await Button(page, "Move offsets").ClickAsync();
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("its own offsets in the table milena_offsets");

        using var response = await _http.DeleteAsync(new Uri(console.Connect, "connectors/once-sink/offsets"));
        Assert.Contains(
            "in the table milena_offsets", await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(),
            StringComparison.Ordinal);
        await Connectors.DeleteAsync("once-sink");
    }

    private static ILocator Button(IPage page, string name) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    private Task CreateAsync(string name, string plugin, params (string Name, string Value)[] settings) =>
        Connectors.CreateAsync(
            new Dictionary<string, string?>(
                settings.Select(setting => KeyValuePair.Create(setting.Name, (string?)setting.Value)))
            {
                ["name"] = name,
                ["connector.class"] = plugin,
                ["file"] = _file,
                ["key.converter"] = "org.apache.kafka.connect.storage.StringConverter",
                ["value.converter"] = "org.apache.kafka.connect.storage.StringConverter",
            });
}
