using Microsoft.Playwright;
using Milena.Client;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class SchedulePageTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task A_schedule_topic_shows_its_target_and_its_pending_and_overdue_records()
    {
        var settings = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact",
            ["milena.schedule.target"] = "wakeups",
            ["milena.schedule.paused"] = "true",
        };
        await console.Client.Admin.CreateTopicAsync("wakeups", 1);
        await console.Client.Admin.CreateTopicAsync("wakeups-later", 2, configs: settings);
        await console.Client.ScheduleAsync("wakeups-later", "late", "value", DateTimeOffset.UtcNow.AddHours(-1));
        await console.Client.ScheduleAsync("wakeups-later", "waiting", "value", DateTimeOffset.UtcNow.AddHours(1));

        var page = await console.OpenAsync("topics/wakeups-later");
        await Expect(page.GetByText("Pending records: 2 · overdue: 1")).ToBeVisibleAsync();
        await Expect(page.GetByText("Delivery is paused by milena.schedule.paused.")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Schedule topic for wakeups" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "wakeups", Exact = true, Level = 1 }))
            .ToBeVisibleAsync();
        await Expect(page.GetByText("Schedule topic for")).ToBeHiddenAsync();
        (await console.Client.Admin.DeleteTopicsAsync(["wakeups", "wakeups-later"])).ThrowIfFailed();
    }
}
