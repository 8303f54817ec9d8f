using Microsoft.Playwright;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Support;
using Milena.WebConsole;
using Milena.Wire;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class KeyPageTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task A_key_is_looked_up_and_appended_to_with_its_version()
    {
        const string topic = "keys-console";
        await console.Client.Admin.CreateTopicAsync(
            topic,
            1,
            configs: new Dictionary<string, string>
            {
                [KeyIndexes.Setting] = "true",
                [KeyIndexes.ConditionalOnlySetting] = "true",
            });
        await console.Client.Keys.AppendRecordsAsync<string, string>(
            topic, "<b>ada</b>", KeyVersion.None, [new("opened"), new("paid")]);
        await console.Client.Keys.AppendAsync(topic, "bob", KeyVersion.None, "of another key");

        var page = await console.OpenAsync($"topics/{topic}?limit=1");
        var dialog = page.GetByRole(AriaRole.Dialog);
        await ClickAsync(page.Locator("main"), "Look up a key");
        await Field("Key").EnterAsync("<b>ada</b>");
        await ClickAsync(dialog, "Look up");
        await Expect(page.GetByText("The key has version 1.")).ToBeVisibleAsync();
        await Expect(page.Locator("td.messages-value")).ToHaveTextAsync(["opened"]);
        await ClickAsync(page.Locator("main"), "Newer");
        await Expect(page.Locator("td.messages-value")).ToHaveTextAsync(["paid"]);

        await ClickAsync(page.Locator("main"), "Produce");
        await Field("Key").EnterAsync("<b>ada</b>");
        await Field("Value").EnterAsync("closed");
        await Field("Expected version").EnterAsync("0");
        await ClickAsync(dialog, "Produce");
        await Expect(dialog.GetByText("The key has version 1 in the topic")).ToBeVisibleAsync();
        await Field("Expected version").EnterAsync("1");
        await ClickAsync(dialog, "Produce");
        await Expect(dialog.GetByText("Appended. The new version is 3.")).ToBeVisibleAsync();
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Close" }).Last.ClickAsync();
        await Expect(page.GetByText("The key has version 3.")).ToBeVisibleAsync();

        await ClickAsync(page.Locator("main"), "Only the latest");
        await Expect(page.Locator("td.messages-value")).ToHaveTextAsync(["closed"]);
        await page.ReloadAsync();
        await Expect(page.Locator("td.messages-key")).ToHaveTextAsync(["<b>ada</b>"]);
        await Expect(page.GetByText("The key has version 3.")).ToBeVisibleAsync();

        ILocator Field(string label) => dialog.GetByRole(AriaRole.Textbox, new() { Name = label, Exact = true });

        static Task ClickAsync(ILocator within, string button) =>
            within.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();
    }

    [SkippableFact]
    public async Task Enter_looks_a_key_up_and_turning_the_index_off_needs_a_confirmation()
    {
        const string topic = "keys-guarded";
        await console.Client.Admin.CreateTopicAsync(
            topic, 2, configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });
        await console.Client.Keys.AppendAsync(topic, "ada", KeyVersion.None, "opened");

        var page = await console.OpenAsync($"topics/{topic}");
        var dialog = page.GetByRole(AriaRole.Dialog);
        await Expect(Button(page, "Add partitions")).ToBeDisabledAsync();
        await Expect(Button(page, "Empty")).ToBeEnabledAsync();
        await Button(page, "Look up a key").ClickAsync();
        var key = dialog.GetByRole(AriaRole.Textbox, new() { Name = "Key", Exact = true });
        await key.EnterAsync("ada");
        await key.PressAsync("Enter");
        await Expect(page.GetByText("The key has version 0.")).ToBeVisibleAsync();

        page = await console.OpenAsync($"topics/{topic}?tab=configuration");
        await Button(page, $"Change {KeyIndexes.Setting}").ClickAsync();
        await page.GetByRole(AriaRole.Textbox, new() { Name = KeyIndexes.Setting, Exact = true }).EnterAsync("false");
        await Button(page, "Save").ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Textbox).EnterAsync(topic);
        Assert.Equal("true", await SettingAsync());
        await Button(page, "Turn off").ClickAsync();
        await Wait.UntilAsync(SettingAsync, setting => setting == "false");

        async Task<string?> SettingAsync() =>
            (await console.Client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic)))[KeyIndexes.Setting].Value;
    }

    [SkippableFact]
    public async Task A_schedule_topic_can_neither_grow_nor_be_emptied()
    {
        const string topic = "schedules-guarded";
        await console.Client.Admin.CreateTopicAsync("guarded-target", 1);
        await console.Client.Admin.CreateTopicAsync(
            topic,
            1,
            configs: new Dictionary<string, string>
            {
                ["cleanup.policy"] = "compact",
                ["milena.schedule.target"] = "guarded-target",
            });

        var page = await console.OpenAsync($"topics/{topic}");
        await Expect(Button(page, "Add partitions")).ToBeDisabledAsync();
        await Expect(Button(page, "Empty")).ToBeDisabledAsync();
    }

    [Fact]
    public async Task A_read_only_console_reads_keys_and_does_not_append()
    {
        const string topic = "keys-read-only";
        await console.Client.Admin.CreateTopicAsync(
            topic, 1, configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });
        await using var client = MilenaClient.Connect(new ReadOnlyTransport(new TcpTransport()), console.Address);
        var keys = new TopicReader(client, null).Keys;
        Assert.True(await keys.HasIndexAsync(topic));
        var error =
            await Assert.ThrowsAsync<ClientException>(() => keys.AppendAsync(topic, [], KeyVersion.Any, [new([])]));
        Assert.Equal(ErrorCode.PolicyViolation, error.Code);
    }

    private static ILocator Button(IPage page, string name) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });
}
