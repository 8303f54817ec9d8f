using System.Net.Http.Json;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Milena.Client;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class MessagePageTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task Messages_are_found_opened_and_shown_as_text()
    {
        await console.Client.Admin.CreateTopicAsync("messages-found", partitions: 2);
        await console.Client.SendAsync("messages-found", "markup", "<b id='bold'>bold</b>");
        for (var i = 0; i < 20; i++)
        {
            await console.Client.SendAsync("messages-found", $"customer-{i}", $"{{\"order\":{{\"total\":{i}}}}}");
        }

        var page = await console.OpenAsync("topics/messages-found?tab=messages");
        await Expect(page.GetByText("<b id='bold'>bold</b>")).ToBeVisibleAsync();
        await Expect(page.Locator("#bold")).ToHaveCountAsync(0);

        await page.GetByRole(AriaRole.Button, new() { Name = "More filters" }).ClickAsync();
        await page.GetByLabel("Condition").EnterAsync("order.total >= 19");
        await page.GetByLabel("Condition").PressAsync("Enter");
        await Expect(page.GetByText("Messages shown: 1;")).ToBeVisibleAsync();
        await Expect(page).ToHaveURLAsync(new Regex("where=order.total"));

        await page.GetByRole(AriaRole.Button, new() { Name = "Details of partition" }).ClickAsync();
        await Expect(page.GetByText("total", new() { Exact = true })).ToBeVisibleAsync();

        // The URL holds all filters, so they survive a reload and can be shared.
        await page.ReloadAsync();
        await Expect(page.GetByText("Messages shown: 1;")).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task Empty_keys_values_and_headers_are_labeled()
    {
        await console.Client.SendAsync("messages-blank", "", "", headers: [new("absent", null), new("blank", [])]);

        var page = await console.OpenAsync("topics/messages-blank?tab=messages");
        await Expect(page.GetByText("empty", new() { Exact = true })).ToHaveCountAsync(2);

        await page.GetByRole(AriaRole.Button, new() { Name = "Details of partition" }).ClickAsync();
        await Expect(page.Locator(".message-headers td")).ToHaveTextAsync(["no value", "empty"]);
        await Expect(page.Locator(".message-part > p")).ToHaveTextAsync(["empty", "empty"]);
    }

    [SkippableFact]
    public async Task A_key_search_reads_all_partitions_and_names_what_an_open_transaction_holds_back()
    {
        await console.Client.Admin.CreateTopicAsync("messages-keyed", partitions: 4);
        for (var partition = 0; partition < 4; partition++)
        {
            await console.Client.SendAsync("messages-keyed", "ada", "a value", partition: partition);
        }

        await using var producer = console.Client.CreateProducer(
            new() { TransactionalId = "messages-keyed", TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync("messages-keyed", "ada"u8.ToArray(), "an open value"u8.ToArray(), partition: 2);

        var page = await console.OpenAsync("topics/messages-keyed?where=key%3D'ada'");
        await Expect(page.GetByText("Messages shown: 4;")).ToBeVisibleAsync();
        await Expect(page.GetByText("holds back offsets 1 to 1 of partition 2")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Show uncommitted messages" }).ClickAsync();
        await Expect(page.GetByText("Messages shown: 5;")).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task Large_values_expand_level_by_level_and_binary_values_show_a_hex_dump()
    {
        await console.Client.Admin.CreateTopicAsync("messages-large", partitions: 1);
        await console.Client.SendAsync(
            "messages-large", "json", $$"""{"inner":{"deep":1},"text":"{{new string('x', 500_000)}}"}""");
        await console.Client.SendAsync("messages-large", "bytes", new byte[] { 0x89, 0x50, 0x4e, 0x47, 0 });
        var page = await console.OpenAsync("topics/messages-large");
        await page.GetByRole(AriaRole.Button, new() { Name = "offset 1" }).ClickAsync();
        await Expect(page.GetByText("0000  89 50 4e 47 00 .PNG.")).ToBeVisibleAsync();

        await page.GetByRole(AriaRole.Button, new() { Name = "offset 0" }).ClickAsync();
        await Expect(page.GetByText("inner", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(page.GetByText("deep", new() { Exact = true })).ToHaveCountAsync(0);
        await page.GetByText("inner", new() { Exact = true }).ClickAsync();
        await Expect(page.GetByText("deep", new() { Exact = true })).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task A_form_made_from_the_schema_produces_a_message()
    {
        await console.Client.Admin.CreateTopicAsync("messages-produced", partitions: 1);
        const string schema = """{"type":"record","name":"Order","fields":[{"name":"sku","type":"string"},{"name":"count","type":"int"}]}""";
        using var http = new HttpClient();
        (await http.PostAsJsonAsync(
            new Uri(console.Registry, "subjects/messages-produced-value/versions"), new { schema }))
            .EnsureSuccessStatusCode();

        var page = await console.OpenAsync("topics/messages-produced?tab=messages");
        await page.GetByRole(AriaRole.Button, new() { Name = "Produce" }).ClickAsync();
        var dialog = page.GetByRole(AriaRole.Dialog);
        await dialog.GetByLabel("sku").EnterAsync("W-100");
        await dialog.GetByLabel("count").EnterAsync("many");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Produce" }).ClickAsync();
        await Expect(dialog.GetByText("'many' is no whole number.")).ToBeVisibleAsync();

        await dialog.GetByLabel("count").EnterAsync("3");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Produce" }).ClickAsync();
        await Expect(dialog.GetByText("Written to partition 0, offset 0.")).ToBeVisibleAsync();
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Close" }).Last.ClickAsync();
        await Expect(page.GetByText("""{"sku":"W-100","count":3}""")).ToBeVisibleAsync();
    }
}
