using System.Net;
using Microsoft.Playwright;
using Milena.Operations.Diagnostics;
using Milena.WebConsole;
using Milena.WebConsole.Texts;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class DiagnosticsPageTests(ConsoleFixture console)
{
    [Fact]
    public void Every_health_check_has_a_title() =>
        Assert.All(Checks.Health, check => Assert.NotNull(AlertTitles.ResourceManager.GetString(check.GetType().Name)));

    [SkippableFact]
    public async Task The_alerts_page_shows_the_age_and_remedy_of_each_alert()
    {
        var finding = new Finding(Danger.Serious, "It has <i>failed</i>.", "Restart it.")
        {
            Subject = new(SubjectKind.Connector, "<b>shop</b>"),
        };
        IReadOnlyList<Alert> activeAlerts = [new("FailedConnectors shop", finding, DateTimeOffset.UtcNow.AddHours(-3))];
        await using var server = await ConsoleServer.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        server.Open(new ClusterClients(console.Client, null, null,
            null)
        { Judge = (_, _) => Task.FromResult(new HealthReport(activeAlerts, IsCurrent: true)) });
        var page = await console.OpenAsync(new Uri(server.Address, "alerts").AbsoluteUri);
        await Expect(page.Locator(".finding"))
            .ToHaveTextAsync("Connector failure: <b>shop</b> serious, seen for 3 h It has <i>failed</i>. Restart it.");
        await Expect(page.Locator(".console-menu .alert-badge.danger-serious")).ToHaveTextAsync("1");
        activeAlerts = [.. Enumerable.Range(0, 103).Select(number => activeAlerts[0] with { Id = $"{number}" })];
        await page.ReloadAsync();
        await Expect(page.GetByText("And 3 more.")).ToBeVisibleAsync();
        await Expect(page.Locator(".alert-badge")).ToHaveTextAsync("99+");
        activeAlerts = [];
        await page.ReloadAsync();
        await Expect(page.GetByText("queries and groups are healthy")).ToBeVisibleAsync();
        await Expect(page.Locator(".alert-badge")).ToHaveCountAsync(0);
        // An open page would keep reconnecting to the server's port, which another test may reuse.
        await page.Context.CloseAsync();
    }
}
