using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Milena.Operations.Tests.Cli;
using Milena.Operations.Tests.WebConsole;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>What a view shows the state of.</summary>
internal enum Scope
{
    /// <summary>The cluster, as a list of alerts.</summary>
    Alerts,

    /// <summary>The cluster, as a summary.</summary>
    Status,
    Broker,
    Directory,
    Topic,
}

/// <summary>
/// Reads every command, page and probe that shows the state of the cluster, of broker 1 or of the topic <c>orders</c>.
/// </summary>
/// <remarks><see cref="StateViewTests"/> checks that these lists are complete.</remarks>
internal sealed partial class StateViews : IDisposable
{
    public static readonly (string Name, string Arguments, Scope Scope)[] Commands =
    [
        ("doctor", "", Scope.Alerts),
        ("status", "", Scope.Status),
        ("cluster health", "", Scope.Status),
        ("cluster brokers", "", Scope.Broker),
        ("partition directories", "", Scope.Directory),
        ("topic list", "orders", Scope.Topic),
        ("topic describe", "orders", Scope.Topic),
    ];

    public static readonly (string Route, string Path, string Selector, Scope Scope)[] Pages =
    [
        ("/alerts", "alerts", "main", Scope.Alerts),
        ("/", "", "main", Scope.Alerts),
        ("/topics", "topics?prefix=orders", ".topic-list", Scope.Topic),
        ("/topics/{Name}", "topics/orders?tab=partitions", "main", Scope.Topic),
        ("/brokers/{Id:int}", "brokers/1", "main table", Scope.Directory),
        ("/brokers/{Id:int}", "brokers/1?tab=leads", "main", Scope.Broker),
        ("/brokers", "brokers", "main", Scope.Broker),
    ];

    public static readonly string[] Probes = ["/health/ready", "/metrics"];

    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly string _console = $"127.0.0.1:{FreePorts.One()}";
    private readonly string _probes = $"127.0.0.1:{FreePorts.One()}";
    private readonly ConsoleFixture _browser;
    private readonly NodeProcess _node;

    /// <param name="node">The process of broker 1. It must not have been started yet.</param>
    public StateViews(ConsoleFixture browser, NodeProcess node)
    {
        _browser = browser;
        _node = node;
        node.Variables["MILENA_CONSOLE_LISTEN"] = _console;
        node.Variables["MILENA_METRICS_LISTEN"] = _probes;
    }

    public Task<Run> RunAsync(string command) =>
        Run.OfAsync([.. command.Split(' ', StringSplitOptions.RemoveEmptyEntries), "--server", _node.Address]);

    public Task<Run> UntilPrintedAsync(string command, string pattern) =>
        Wait.UntilAsync(
            () => RunAsync(command), run => Regex.IsMatch(run.Output, pattern), run => $"{command}: {pattern}\n{run}");

    public async Task<string> ProbeAsync(string path)
    {
        using var response = await _http.GetAsync($"http://{_probes}{path}");
        return await response.Content.ReadAsStringAsync();
    }

    /// <summary>
    /// Waits until <c>milena doctor</c> prints a matching alert, and returns that line with its advice.
    /// </summary>
    public async Task<string> WaitForAlertAsync(string pattern) =>
        (await UntilPrintedAsync("doctor", pattern)).Lines.First(line => Regex.IsMatch(line, pattern));

    /// <summary>
    /// Waits until each view matches the pattern for its scope and reports nothing as healthy. Views whose scope has no
    /// pattern must report a healthy state.
    /// </summary>
    public Task WaitForFaultAsync(Dictionary<Scope, string> fault, bool withPages = true) => WaitForAllViewsAsync(
        (scope, text) => fault.TryGetValue(scope, out var pattern)
            ? Regex.IsMatch(text, pattern) && !Healthy().IsMatch(text)
            : Healthy().IsMatch(text),
        withPages);

    /// <summary>
    /// Waits until the cluster is healthy and no view shows the fault. Console pages are slow to update, so they are
    /// checked only in nightly runs.
    /// </summary>
    public async Task WaitForRecoveryAsync(Dictionary<Scope, string> fault)
    {
        (await UntilPrintedAsync("status", "healthy +yes")).Succeeded();
        await WaitForAllViewsAsync(
            (scope, text) => !fault.TryGetValue(scope, out var pattern) || !Regex.IsMatch(text, pattern),
            TestProfile.IsNightly);
    }

    public void Dispose() => _http.Dispose();

    // Matches "ok", "healthy" (but not "healthy no") or "Nothing is wrong".
    [GeneratedRegex(@"(?<=\s)(ok|healthy(?! +no))\b|Nothing is wrong")]
    private static partial Regex Healthy();

    private Task WaitForAllViewsAsync(Func<Scope, string, bool> isExpected, bool withPages)
    {
        var commands = Commands.Select(view =>
            UntilAsync(view.Name, view.Scope, async () => (await RunAsync($"{view.Name} {view.Arguments}")).Output));
        var probes = Probes.Select(path => UntilAsync(path, Scope.Alerts, () => ProbeAsync(path)));
        return Task.WhenAll([.. commands, .. probes, withPages ? ReadPagesAsync() : Task.CompletedTask]);

        async Task ReadPagesAsync()
        {
            var page = await _browser.OpenAsync("about:blank");
            foreach (var view in Pages)
            {
                await page.GotoAsync($"http://{_console}/{view.Path}");
                await page.WhenInteractiveAsync();
                await Assertions.Expect(page.GetByText("Checked at")).ToBeVisibleAsync();
                await UntilAsync($"/{view.Path}", view.Scope, () => page.Locator(view.Selector).InnerTextAsync());
            }

            await page.Context.CloseAsync();
        }

        Task UntilAsync(string view, Scope scope, Func<Task<string>> read) =>
            Wait.UntilAsync(read, text => text.Length > 0 && isExpected(scope, text), text => $"{view} shows:\n{text}");
    }
}
