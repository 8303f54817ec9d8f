using System.Net;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Http;
using Milena.Support;
using Milena.WebConsole;
using Milena.WebConsole.Hosting;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class BusyNodeTests(ConsoleFixture console)
{
    private const int Clicks = 20;
    private const string LastQuery = "?tab=consumers";

    /// <summary>Clicks a tab just before the browser applies a render batch, which may replace its handler.</summary>
    private const string ClickScript = """
        const { set } = Object.getOwnPropertyDescriptor(WebSocket.prototype, 'onmessage');
        Object.defineProperty(WebSocket.prototype, 'onmessage', {
            set(receive) {
                set.call(this, receive && (message => {
                    if (window.clicksLeft > 0 && new TextDecoder().decode(message.data).includes('JS.RenderBatch')) {
                        window.clicksLeft--;
                        const [, partitions, configuration, consumers] = document.querySelectorAll('[role=tab]');
                        const next = window.clicksLeft % 2 ? configuration : partitions;
                        (window.clicksLeft > 0 ? next : consumers).click();
                    }
                    receive(message);
                }));
            },
        });
        """;

    [SkippableFact]
    public async Task A_click_counts_although_the_browser_confirms_a_render_before_the_node_has_finished_it()
    {
        await console.Client.Admin.CreateTopicAsync("busy-node");
        var page = await console.OpenAsync("assets/milena.svg");
        await using var cluster = new ConsoleCluster([]);
        var preemptions = new Preemptions();
        await using var host = await StartBusyConsoleAsync(cluster, preemptions);
        cluster.Open(new ClusterClients(console.Client, console.Registry, console.Connect, console.Sql));
        try
        {
            Assert.Equal(LastQuery, await ClickTabsAsync(page, new Uri(host.Address, "topics/busy-node")));
            Assert.InRange(preemptions.Count, Clicks, int.MaxValue);
        }
        finally
        {
            // An open page would keep connecting to the port, which another test may get.
            await page.CloseAsync();
            cluster.Close();
        }
    }

    /// <returns>The query of the last tab, or the error with which the node has rejected a click.</returns>
    private static async Task<string> ClickTabsAsync(IPage page, Uri address)
    {
        Recorded<string> events = [];
        page.Console += (_, message) => events.Add($"{message.Type}: {message.Text}");
        page.PageError += (_, error) => events.Add($"uncaught: {error}");
        page.FrameNavigated += (_, frame) => events.Add(new Uri(frame.Url).Query);
        await page.AddInitScriptAsync(ClickScript);
        await page.GotoAsync(address.AbsoluteUri);
        await page.WhenInteractiveAsync();
        await page.GetByRole(AriaRole.Tab, new() { Name = "Partitions" })
            .EvaluateAsync("(tab, clicks) => { window.clicksLeft = clicks; tab.click(); }", Clicks);
        return await events.FirstAsync(
            entry => entry == LastQuery || entry.StartsWith("uncaught", StringComparison.Ordinal));
    }

    private static Task<HttpHost> StartBusyConsoleAsync(ConsoleCluster cluster, Preemptions preemptions)
    {
        var api = ConsolePages.Api(cluster, logins: null, sso: null);
        var pages = api.Pages!;
        var busyPages = pages with
        {
            AddServices = services =>
            {
                pages.AddServices(services);
                services.AddSingleton(preemptions);
                services.AddSingleton(typeof(HubLifetimeManager<>), typeof(PreemptedSender<>));
            },
        };
        return HttpHost.StartAsync(
            new IPEndPoint(IPAddress.Loopback, 0), api with { Pages = busyPages }, NullLoggerFactory.Instance);
    }

    /// <summary>Takes the core from a thread for a moment, as a busy machine does.</summary>
    private sealed class Preemptions
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public void PreemptThread()
        {
            Interlocked.Increment(ref _count);
            Thread.Sleep(TimeSpan.FromMilliseconds(40));
        }
    }

    private sealed class PreemptedSender<THub>(ILogger<DefaultHubLifetimeManager<THub>> logger, Preemptions preemptions)
        : DefaultHubLifetimeManager<THub>(logger)
        where THub : Hub
    {
        public override Task SendConnectionAsync(
            string connectionId, string methodName, object?[] args, CancellationToken cancellationToken = default)
        {
            var sent = base.SendConnectionAsync(connectionId, methodName, args, cancellationToken);
            if (methodName == "JS.RenderBatch")
            {
                preemptions.PreemptThread();
            }

            return sent;
        }
    }
}
