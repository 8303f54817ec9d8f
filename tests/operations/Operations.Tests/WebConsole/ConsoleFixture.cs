using Microsoft.Playwright;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Operations.Modules.Consoles;
using Milena.Sql.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>
/// A node with all its services, and a browser. All tests share them, so each test uses unique names for its topics,
/// groups and subjects.
/// </summary>
[CollectionDefinition(Name)]
[ClosesWindows]
public sealed class ConsoleFixture : ICollectionFixture<ConsoleFixture>, IAsyncLifetime
{
    public const string Name = "console";

    /// <summary>
    /// The headless shell is preferred: it renders the same pages as a full browser in half the CPU time.
    /// </summary>
    private static readonly string[] BrowserNames =
        ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome", "chrome"];

    private ServiceNode _node = null!;
    private IPlaywright? _playwright;
    private IBrowser? _browser;
    private MilenaClient? _client;
    private ClosedNode? _closed;

    public Uri Registry => _node.Registry;

    public Uri Connect => _node.Connect;

    public Uri Sql => _node.Sql;

    public Uri Console => _node.Console;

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
        _browser ??= await _playwright.Chromium.LaunchAsync(
            new() { ExecutablePath = BrowserPath, Args = ["--no-sandbox", "--disable-gpu"] });
        var window = await _browser.NewContextAsync(
            new() { ViewportSize = new() { Width = width, Height = height }, Locale = "en-GB", TimezoneId = zone });
        ClosesWindowsAttribute.Register(window);
        window.SetDefaultTimeout((float)Wait.Timeout.TotalMilliseconds);
        Assertions.SetDefaultExpectTimeout((float)Wait.Timeout.TotalMilliseconds);
        await window.AddInitScriptAsync(PageActions.SetupScript);

        // Invalidate the cluster snapshot cached during the previous test, because it lacks this test's topics.
        var console = _node.Node.Context.Get<ConsoleService>();
        await console.LoadAsync();
        console.Server!.History!.Changed();
        var page = await window.NewPageAsync();
        await page.GotoAsync(new Uri(Console, path).AbsoluteUri);
        return page;
    }

    /// <summary>
    /// Returns the SQL editor of a new window after the editor's script has initialized. Key presses before that point
    /// would not run a statement.
    /// </summary>
    public static async Task<ILocator> WaitForSqlEditorAsync(IPage page)
    {
        await Assertions.Expect(page.Locator(".sql-editor pre")).ToHaveJSPropertyAsync("textContent", "\n");
        return page.GetByRole(AriaRole.Combobox, new() { Name = "SQL statements" });
    }

    /// <summary>A second node, started for the first test that needs logins.</summary>
    public async Task<ClosedNode> GetOrStartClosedNodeAsync() => _closed ??= await ClosedNode.StartAsync(open: Address);

    public async Task InitializeAsync() => _node = await ServiceNode.StartAsync(
        [RegistryModule.Port, ConnectModule.Port, SqlModule.Port, ConsoleModule.Port],
        "offsets.topic.num.partitions=4");

    public async Task DisposeAsync()
    {
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_browser?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_closed?.DisposeAsync() ?? ValueTask.CompletedTask);
        _playwright?.Dispose();
        await _node.DisposeAsync();
    }
}
