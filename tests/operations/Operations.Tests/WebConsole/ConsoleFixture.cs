using Microsoft.Playwright;
using Milena.Client;
using Milena.Support;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>
/// A node with all its services, and a browser. Tests name their topics, groups and subjects after themselves, since they share both.
/// </summary>
[CollectionDefinition(Name)]
[ClosesWindows]
public sealed class ConsoleFixture : ICollectionFixture<ConsoleFixture>, IAsyncLifetime
{
    public const string Name = "console";

    /// <summary>The headless shell comes first: it draws the same pages without a browser's own, for half of the processor time.</summary>
    private static readonly string[] BrowserNames = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome", "chrome"];

    private readonly NodeProcess _node = new();
    private IPlaywright? _playwright;
    private IBrowser? _browser;
    private MilenaClient? _client;
    private ClosedNode? _closed;

    public Uri Registry { get; } = FreeAddress();

    public Uri Connect { get; } = FreeAddress();

    public Uri Sql { get; } = FreeAddress();

    public Uri Console { get; } = FreeAddress();

    public string Address => _node.Address;

    public MilenaClient Client => _client ??= MilenaClient.Connect(_node.Address);

    private static string? BrowserPath => BrowserNames
        .SelectMany(name => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Select(folder => Path.Combine(folder, OperatingSystem.IsWindows() ? $"{name}.exe" : name)))
        .FirstOrDefault(File.Exists);

    /// <summary>Opens a page of the console in a browser window of its own.</summary>
    /// <param name="path">Its address on the console, such as <c>topics/orders</c>.</param>
    public async Task<IPage> OpenAsync(string path, int width = 1280, int height = 900, string zone = "UTC")
    {
        if (BrowserPath is null && Environment.GetEnvironmentVariable("CI") is "true")
        {
            throw new InvalidOperationException("Chromium is missing: apt-get install chromium-headless-shell");
        }

        Skip.If(BrowserPath is null, "No Chromium on PATH (Debian: apt-get install chromium-headless-shell).");
        _playwright ??= await Playwright.CreateAsync();
        _browser ??= await _playwright.Chromium.LaunchAsync(new() { ExecutablePath = BrowserPath, Args = ["--no-sandbox"] });
        var window = await _browser.NewContextAsync(
            new() { ViewportSize = new() { Width = width, Height = height }, Locale = "en-GB", TimezoneId = zone });
        ClosesWindowsAttribute.Opened(window);
        window.SetDefaultTimeout((float)Wait.Timeout.TotalMilliseconds);
        Assertions.SetDefaultExpectTimeout((float)Wait.Timeout.TotalMilliseconds);
        var page = await window.NewPageAsync();
        await page.GotoAsync(new Uri(Console, path).AbsoluteUri);
        return page;
    }

    /// <summary>The SQL editor of a new window, once its script has drawn the empty text. Keys that are pressed earlier run nothing.</summary>
    public static async Task<ILocator> SqlEditorAsync(IPage page)
    {
        await Assertions.Expect(page.Locator(".sql-editor pre")).ToHaveJSPropertyAsync("textContent", "\n");
        return page.GetByRole(AriaRole.Combobox, new() { Name = "SQL statements" });
    }

    /// <summary>A second node, started for the first test that needs logins.</summary>
    public async Task<ClosedNode> ClosedAsync()
    {
        if (_closed is null)
        {
            _closed = new ClosedNode();
            await _closed.StartAsync(Address);
        }

        return _closed;
    }

    public Task InitializeAsync()
    {
        _node.Start(
            "--registry-listen", Registry.Authority, "--connect-listen", Connect.Authority, "--sql-listen", Sql.Authority, "--console-listen",
            Console.Authority, "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=4");
        // The console is served a little later than Kafka clients.
        return WaitForConsoleAsync(_node, Console);
    }

    public async Task DisposeAsync()
    {
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_browser?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_closed?.DisposeAsync() ?? ValueTask.CompletedTask);
        _playwright?.Dispose();
        _node.Dispose();
    }

    private static Uri FreeAddress() => new($"http://127.0.0.1:{FreePorts.One()}");

    internal static async Task WaitForConsoleAsync(NodeProcess node, Uri console)
    {
        using var http = new HttpClient { Timeout = Wait.Timeout };
        await Wait.UntilAsync(RespondsAsync, () => node.Output);

        async Task<bool> RespondsAsync()
        {
            try
            {
                using var response = await http.GetAsync(console);
                return true;
            }
            catch (HttpRequestException) when (node.IsRunning)
            {
                return false;
            }
        }
    }
}
