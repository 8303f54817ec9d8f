using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Topics;
using Milena.Protocol;
using Milena.Support;
using Milena.Wire;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class TopicPageTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task A_topic_is_created_changed_and_deleted()
    {
        var page = await console.OpenAsync("topics");
        await page.GetByRole(AriaRole.Button, new() { Name = "Create topic" }).ClickAsync();
        await page.GetByLabel("Name", new() { Exact = true }).EnterAsync("journey-topic");
        await page.GetByLabel("Partitions", new() { Exact = true }).EnterAsync("2");
        await page.GetByRole(AriaRole.Button, new() { Name = "Create", Exact = true }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "journey-topic", Level = 1 })).ToBeVisibleAsync();
        await console.Client.SendAsync("journey-topic", "key", "value");

        // A rejected value gets its error at the field. An accepted value appears in the table.
        await page.GetByRole(AriaRole.Tab, new() { Name = "Configuration" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Change retention.ms" }).ClickAsync();
        await page.GetByLabel("retention.ms", new() { Exact = true }).EnterAsync("soon");
        await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Expect(page.GetByText("Invalid value soon")).ToBeVisibleAsync();
        await page.GetByLabel("retention.ms", new() { Exact = true }).EnterAsync("7200000");
        await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Expect(
            page.GetByRole(AriaRole.Row)
                .Filter(new() { HasText = "retention.ms" })
                .Filter(new() { HasText = "this topic" }))
            .ToContainTextAsync("7200000");

        await page.GetByRole(AriaRole.Button, new() { Name = "Delete", Exact = true }).ClickAsync();
        var confirmationDialog = page.GetByRole(AriaRole.Dialog);
        await Expect(confirmationDialog).ToContainTextAsync("records: 1");
        await confirmationDialog.GetByLabel("Type journey-topic to confirm").EnterAsync("journey-topic");
        await confirmationDialog.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Topics", Level = 1 })).ToBeVisibleAsync();
        await page.GetByLabel("Search by name").EnterAsync("journey-topic");
        await Expect(page.GetByText("No topic has “journey-topic” in its name or note.")).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task No_click_on_a_tab_is_lost()
    {
        await console.Client.Admin.CreateTopicAsync("tabbed");
        var page = await console.OpenAsync("topics/tabbed");

        // A timeout lists these events. The browser's log tells a lost click from a failed or disconnected page.
        Recorded<string> events = [];
        page.Console += (_, message) => events.Add($"{message.Type}: {message.Text}");
        page.PageError += (_, error) => events.Add($"uncaught: {error}");
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Add a note" })).ToBeVisibleAsync();

        // The note loads after the tabs and shifts them. Simulate that shift between mouse down and mouse up.
        // Unlike the raw mouse, ClickAsync makes sure that the press hits the tab while the page is still loading.
        var tab = page.GetByRole(AriaRole.Tab, new() { Name = "Partitions" });
        await tab.EvaluateAsync(
            "tab => { tab.onpointerdown = () => document.querySelector('.topic-note').style.height = '200px'; }");
        await tab.ClickAsync();
        await Expect(page).ToHaveURLAsync(new Regex("tab=partitions$"));

        // Click another tab, then click the original tab again before the URL has changed.
        page.FrameNavigated += (_, frame) => events.Add($"address: {frame.Url}");
        await page.GetByRole(AriaRole.Tab).EvaluateAllAsync<object>("tabs => { tabs[2].click(); tabs[1].click(); }");
        await events.FirstAsync(entry => Regex.IsMatch(entry, "^address: .*tab=configuration$"));
        await Expect(page).ToHaveURLAsync(new Regex("tab=partitions$"));
        await Expect(page.GetByRole(AriaRole.Tab, new() { Selected = true })).ToHaveTextAsync("Partitions");
    }

    [SkippableFact]
    public async Task A_note_is_found_in_the_list_and_is_hidden_from_plain_clients()
    {
        var admin = console.Client.Admin;
        var topic = ConfigResource.Topic("noted");
        await admin.CreateTopicAsync(topic.Name);
        var page = await console.OpenAsync("topics/noted");
        await page.GetByRole(AriaRole.Button, new() { Name = "Add a note" }).ClickAsync();
        await page.GetByLabel("Note", new() { Exact = true }).EnterAsync(new string('x', 2001));
        await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Expect(page.GetByText("A note may have 2000 characters")).ToBeVisibleAsync();
        await page.GetByLabel("Note", new() { Exact = true }).EnterAsync("Ask <b>treasury</b>");
        await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Change the note" })).ToBeVisibleAsync();

        // A client that replaces all settings neither sees the note nor removes it.
        Assert.DoesNotContain(TopicNotes.Setting, (await admin.DescribeConfigsAsync(topic)).Keys);
        var broker = new Uri($"tcp://{console.Address}");
        await using var plain =
            await new TcpTransport().ConnectAsync(broker.Host, broker.Port, null, Wait.Timeout, default);
        var replace = new AlterConfigsRequest
        {
            Resources = [new() { ResourceType = (sbyte)topic.Type, ResourceName = topic.Name }],
        };
        using var replaced =
            await plain.AskAsync<AlterConfigsResponse>(ApiKey.AlterConfigs, replace, Wait.Timeout, default);
        Assert.Equal(ErrorCode.None, Assert.Single(replaced.Message.Responses).ErrorCode);

        page = await console.OpenAsync("topics?q=treasury");
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "noted" }))
            .ToContainTextAsync("Ask <b>treasury</b>");
    }
}
