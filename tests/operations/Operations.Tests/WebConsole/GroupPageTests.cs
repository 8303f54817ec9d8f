using Microsoft.Playwright;
using Milena.Client;
using Milena.Model;
using Milena.Support;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class GroupPageTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task A_group_is_found_and_reset_to_a_time_after_a_preview()
    {
        var noon = new DateTimeOffset(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);
        await console.Client.Admin.CreateTopicAsync("lagging", 1);
        for (var minute = 0; minute < 10; minute++)
        {
            await console.Client.SendAsync("lagging", "key", "value", timestamp: noon.AddMinutes(minute));
        }

        var partition = new TopicPartition("lagging", 0);
        (await console.Client.Admin.AlterGroupOffsetsAsync(
            "lagging readers/1", new Dictionary<TopicPartition, long> { [partition] = 8 }))
            .ThrowIfFailed();

        var page = await console.OpenAsync("groups", zone: "Europe/Berlin");
        await page.GetByLabel("Search by name").EnterAsync("lagging r");
        // The URL contains the search text once the search has started.
        await page.WaitForURLAsync(address => address.Contains("lagging", StringComparison.Ordinal));
        await page.GetByRole(AriaRole.Row, new() { Name = "lagging readers/1 classic Empty 0 2 " })
            .GetByRole(AriaRole.Link)
            .ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "lagging readers/1" })).ToBeVisibleAsync();

        await page.GetByRole(AriaRole.Button, new() { Name = "Reset offsets" }).ClickAsync();
        var dialog = page.GetByRole(AriaRole.Dialog);
        await dialog.GetByLabel("Time (Berlin)").FillAsync("2026-05-01T14:08");
        await dialog.GetByLabel("Time (Berlin)").PressAsync("Tab");
        await Expect(dialog.GetByRole(AriaRole.Status)).ToHaveTextAsync("Nothing changes: the group is there already.");
        await Expect(dialog.GetByRole(AriaRole.Button, new() { Name = "Reset offsets" })).ToBeDisabledAsync();
        await dialog.GetByLabel("Time (Berlin)").FillAsync("2026-05-01T14:03");
        await dialog.GetByLabel("Time (Berlin)").PressAsync("Tab");
        await Expect(dialog.GetByRole(AriaRole.Status)).ToHaveTextAsync("Records that are read again: 5. Skipped: 0.");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Reset offsets" }).ClickAsync();
        await page.WhenNoticeIsShownAsync("The offsets of lagging readers/1 are reset.");
        Assert.Equal(3, (await console.Client.Admin.ListGroupOffsetsAsync("lagging readers/1"))[partition].Offset);

        await page.GetByRole(AriaRole.Button, new() { Name = "Delete group" }).ClickAsync();
        await dialog.GetByLabel("Type lagging readers/1 to confirm").EnterAsync("lagging readers/1");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Delete group" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Groups" })).ToBeVisibleAsync();
        Assert.Empty(await console.Client.Admin.ListGroupOffsetsAsync("lagging readers/1"));
    }

    [SkippableFact]
    public async Task The_lag_of_a_group_that_has_committed_nothing_is_unknown()
    {
        await console.Client.SendAsync("uncommitted", "key", "value");
        var timeout = Wait.Token();
        await using var consumer = console.Client.CreateConsumer<string, string>(
            ["uncommitted"], "stuck-reader", new ConsumerOptions { AutoCommitInterval = TimeSpan.Zero });
        await consumer.NextAsync(timeout);

        var page = await console.OpenAsync("groups?q=stuck-reader");
        await page.GetByRole(AriaRole.Row, new() { Name = "stuck-reader classic Stable 1 unknown" })
            .GetByRole(AriaRole.Link)
            .ClickAsync();

        await Expect(page.GetByRole(AriaRole.Row, new() { Name = "0 unknown" })).ToBeVisibleAsync();
        await Expect(page.Locator("dd", new() { HasText = "unknown" })).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task Many_groups_are_summed_up_by_prefix_with_the_greatest_lag_first()
    {
        await console.Client.Admin.CreateTopicAsync("crowd", 1);
        await Task.WhenAll(
            Enumerable.Range(0, 10).Select(async _ => await console.Client.SendAsync("crowd", "key", "value")));
        await Task.WhenAll(Enumerable.Range(0, 10).Select(async number =>
        {
            var team = number < 7 ? "ads" : "shop";
            var offset = number < 7 ? 9 : 9 - number;
            var offsets = new Dictionary<TopicPartition, long> { [new("crowd", 0)] = offset };
            (await console.Client.Admin.AlterGroupOffsetsAsync($"crowd.{team}.{number}", offsets)).ThrowIfFailed();
        }));

        var page = await console.OpenAsync("groups?q=crowd");
        var prefixes = page.GetByRole(AriaRole.Navigation, new() { Name = "By prefix" }).GetByRole(AriaRole.Link);
        await Expect(prefixes).ToHaveTextAsync(["All", "crowd.shop.* (3) · lag 27", "crowd.ads.* (7) · lag 7"]);
        await prefixes.Nth(1).ClickAsync();
        await Expect(page.Locator("tbody a")).ToHaveTextAsync(["crowd.shop.9", "crowd.shop.8", "crowd.shop.7"]);
    }
}
