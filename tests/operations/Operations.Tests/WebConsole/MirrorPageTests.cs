using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Operations.Modules.Consoles;
using Milena.Support;
using Milena.WebConsole;
using Milena.Wire;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class MirrorPageTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task Pages_metrics_and_probes_track_a_mirror_through_pause_cutover_and_a_late_source_write()
    {
        var page = await console.OpenAsync("mirrors");
        await Expect(page.GetByText("This cluster has no mirror.")).ToBeVisibleAsync();

        // The shared node is the source, so that other tests see no mirror and none of its alerts.
        await console.Client.Admin.CreateTopicAsync("mirrored", 1);
        await console.Client.SendAsync("mirrored", "key", "from the source");
        await using var node = await ServiceNode.StartAsync([ConsoleModule.Port], "milena.alerts.interval-ms=500");
        var client = node.Client;
        var address = node.Console;
        await client.Admin.StartMirrorAsync(
            "old",
            new Dictionary<string, string>
            {
                ["bootstrap.servers"] = console.Address,
                ["topics"] = "mirrored",
                ["switch.quiet.ms"] = "100",
            });
        using var http = new HttpClient { BaseAddress = node.Health };
        await WaitForTextAsync(http, "metrics", "milena_mirror_lag_records{mirror=\"old\",topic=\"mirrored\"} 0\n");

        await page.GotoAsync(new Uri(address, "flow").AbsoluteUri);
        await Expect(page.GetByRole(AriaRole.Link, new() { NameRegex = new($"^old ?Mirror of {console.Address}") }))
            .ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Link, new() { NameRegex = new("^mirrored ?Topic") }).ClickAsync();
        await Expect(page.GetByText("Read-only: its records come from the source")).ToBeVisibleAsync();
        await Expect(page.GetByText("from the source", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(Button(page, "Empty")).ToBeDisabledAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = $"Mirror old of {console.Address}" }).ClickAsync();
        var row = page.GetByRole(AriaRole.Row, new() { Name = "mirrored" }).First;
        await Expect(row).ToContainTextAsync(new Regex(@"In sync\s*0\s*< 1 s"));
        await AssertReadOnlyConsoleHasNoButtonsAsync(node);

        var dialog = page.GetByRole(AriaRole.Dialog);
        foreach (var (action, state) in new[] { ("Pause", "Paused"), ("Resume", "In sync") })
        {
            await row.GetByRole(AriaRole.Button, new() { Name = action }).ClickAsync();
            await dialog.GetByRole(AriaRole.Button, new() { Name = action }).ClickAsync();
            await Expect(row).ToContainTextAsync(state);
        }

        await Button(page, "Cut over").ClickAsync();
        await dialog.GetByLabel("Type mirrored to confirm").EnterAsync("mirrored");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Cut over" }).ClickAsync();
        await Expect(row).ToContainTextAsync("Cutover done");
        await client.SendAsync("mirrored", "key", "written here");

        // A write to the source after the cutover raises an alert.
        await console.Client.SendAsync("mirrored", "key", "left behind");
        await WaitForTextAsync(
            http, "metrics", "milena_alert{id=\"IncompleteMirrors old back notes\",danger=\"serious\"} 1\n");
        // Any status but 200 would throw: the node stays ready.
        await WaitForTextAsync(http, "health/ready", "The mirror old warns of mirrored");
        await page.GotoAsync(address.AbsoluteUri);
        await Expect(
            page.Locator(".finding", new() { HasText = "The mirror old warns of mirrored" }).GetByRole(AriaRole.Link))
            .ToHaveAttributeAsync("href", "mirrors?name=old");
        await page.Context.CloseAsync();
    }

    private static ILocator Button(IPage page, string name) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    private static Task WaitForTextAsync(HttpClient http, string path, string text)
    {
        var response = "";
        return Wait.UntilAsync(
            async () =>
            {
                response = await http.GetStringAsync(new Uri(path, UriKind.Relative));
                return response.Contains(text, StringComparison.Ordinal);
            },
            () => $"{text} in {response}");
    }

    private async Task AssertReadOnlyConsoleHasNoButtonsAsync(ServiceNode node)
    {
        await using var client = MilenaClient.Connect(new ReadOnlyTransport(new TcpTransport()), node.Address);
        await using var server = await ConsoleServer.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        server.Open(new ClusterClients(client, null, null, null) { IsReadOnly = true });
        var page = await console.OpenAsync(new Uri(server.Address, "mirrors").AbsoluteUri);
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "mirrored" })).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Button)).ToHaveCountAsync(0);
        await page.Context.CloseAsync();
    }
}
