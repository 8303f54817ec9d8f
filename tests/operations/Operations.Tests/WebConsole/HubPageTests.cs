using System.Diagnostics;
using System.Net.Http.Json;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Connect.Integration.Tests.Hub;
using Milena.Support;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class HubPageTests(ConsoleFixture browser) : IDisposable
{
    private const string Installer = "ada";
    private const string Password = "wonderland";

    private readonly DirectoryInfo _feed = Directory.CreateTempSubdirectory("milena-feed-");
    private readonly Member[] _members = [new(1), new(2), new(3), new(4)];
    private readonly HttpClient _http = new()
    {
        DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("ada:wonderland"u8)) },
    };

    public void Dispose()
    {
        Array.ForEach(_members, member => member.Process.Dispose());
        _http.Dispose();
        _feed.Delete(recursive: true);
    }

    [SkippableFact]
    public async Task A_plugin_is_installed_on_all_nodes_including_one_that_joins_later_without_the_feed()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts four nodes: set PROFILE=nightly.");
        PluginBuild.Pack(
            _feed.FullName,
            "Acme.Words",
            "1.0.0",
            [],
            "",
            ("lib/net8.0/Acme.Words.dll", PluginBuild.CompileWordsLibrary("1.0.0")));
        PluginBuild.Pack(_feed.FullName, "Acme.Empty", "1.0.0", [], "milena-connect sink");
        PackSay("1.0.0");
        await Task.WhenAll(_members[..3].Select(member => StartAsync(member, hasFeed: member.Id == 1)));

        // A super user who is not listed as an installer can view the package, but cannot install it.
        var page = await OpenAsync("sam", _members[0]);
        await Expect(Card(page, "Acme.Say")).ToContainTextAsync("Says things.");
        await Expect(page.GetByText("only the users in milena.connect.hub.installers")).ToBeVisibleAsync();
        await Expect(Button(page.GetByRole(AriaRole.Article), "Install")).ToHaveCountAsync(0);
        Assert.Contains(
            "User:sam may not install",
            await RunAsync(_members[0], "sam", 1, "install", "Acme.Say"),
            StringComparison.Ordinal);

        // An installer cannot install a package without plug-ins. A valid package reaches all three nodes.
        page = await OpenAsync(Installer, _members[0]);
        var say = Card(page, "Acme.Say");
        await Button(Card(page, "Acme.Empty"), "Install").ClickAsync();
        await Expect(Card(page, "Acme.Empty")).ToContainTextAsync("no assembly in it is written against");
        await ChooseAsync(page, "Kind", "transform");
        await ChooseAsync(page, "Support", "community");
        await Expect(page.GetByRole(AriaRole.Article)).ToHaveCountAsync(1);
        await Button(say, "Install").ClickAsync();
        await Expect(say).ToContainTextAsync("1.0.0 Ready on nodes 1, 2, 3");
        foreach (var member in _members[..3])
        {
            await PreviewAsync(member, "1.0.0 says 1.0.0");
        }

        PackSay("1.1.0");
        await page.ReloadAsync();
        await Button(say, "Upgrade").ClickAsync();
        await Expect(say).ToContainTextAsync("1.1.0 Ready on nodes 1, 2, 3");
        await RemoveAsync(page, "1.0.0");
        await Expect(say).Not.ToContainTextAsync("1.0.0");

        // The fourth node joins after the feed is emptied, so it must get the package from the cluster.
        Array.ForEach(_feed.GetFiles(), file => file.Delete());
        await StartAsync(_members[3], hasFeed: false);
        await Expect(say).ToContainTextAsync("1.1.0 Ready on nodes 1, 2, 3, 4");
        await PreviewAsync(_members[3], "1.1.0 says 1.0.0");
        Assert.Contains(
            "have it ready: 1, 2, 3, 4", await RunAsync(_members[1], Installer, 0, "list"), StringComparison.Ordinal);

        // The last version cannot be removed while a connector uses it.
        var connector = new Uri(_members[3].Connect, "connectors/says/config");
        (await _http.PutAsJsonAsync(connector, CreateSourceSettings())).EnsureSuccessStatusCode();
        await using var client = MilenaClient.Connect(_members[0].Process.Address);
        await using var consumer = client.CreateConsumer<string, string>(["said"], group: null);
        var timeout = Wait.Token();
        Assert.Equal("\"1.1.0 says 1.0.0\"", (await consumer.NextBatchAsync(timeout))[0].Value);
        await RemoveAsync(page, "1.1.0");
        await Expect(say).ToContainTextAsync("Delete or change these connectors first: says");
        (await _http.DeleteAsync(new Uri(_members[3].Connect, "connectors/says"))).EnsureSuccessStatusCode();
        Assert.Contains(
            "1.1.0 is removed",
            await RunAsync(_members[2], Installer, 0, "remove", "Acme.Say"),
            StringComparison.Ordinal);
        await Expect(say).ToHaveCountAsync(0);
        foreach (var member in _members)
        {
            await PreviewAsync(member, "org.acme.Say could not be found");
        }
    }

    private static ILocator Card(IPage page, string id) =>
        page.GetByRole(AriaRole.Article, new() { Name = id, Exact = true });

    private static ILocator Button(ILocator within, string name) =>
        within.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    private static async Task ChooseAsync(IPage page, string filter, string choice)
    {
        var link = page.GetByRole(AriaRole.Navigation, new() { Name = filter })
            .GetByRole(AriaRole.Link, new() { Name = choice });
        await link.ClickAsync();
        await Expect(link).ToHaveAttributeAsync("aria-current", "true");
    }

    private static async Task RemoveAsync(IPage page, string version)
    {
        await Button(Card(page, "Acme.Say"), $"Remove Acme.Say {version}").ClickAsync();
        await Button(page.GetByRole(AriaRole.Dialog), "Remove").ClickAsync();
    }

    private static async Task<string> RunAsync(Member member, string user, int exitCode, params string[] arguments)
    {
        string[] all = ["connect", .. arguments, "--worker", $"http://{user}:{Password}@{member.Connect.Authority}"];
        using var process = Process.Start(
            new ProcessStartInfo(NodeProcess.Program, all)
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
        var printed = string.Concat(
            await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync()));
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == exitCode, $"Exit code {process.ExitCode}: {printed}");
        return printed;
    }

    private void PackSay(string version) => PluginBuild.Pack(
        _feed.FullName, "Acme.Say", version, [("Acme.Words", "1.0")], "milena-connect transform",
        ("lib/net8.0/Acme.Say.dll", PluginBuild.CompileTransform(version)));

    private Dictionary<string, string> CreateSourceSettings()
    {
        var file = Path.Combine(_members[0].Process.Data, "lines.txt");
        File.WriteAllText(file, "a line\n");
        return new()
        {
            ["connector.class"] = "FileStreamSource",
            ["file"] = file,
            ["topic"] = "said",
            ["transforms"] = "say",
            ["transforms.say.type"] = "org.acme.Say",
        };
    }

    /// <summary>Previews the transform on the given node until the response contains the expected text.</summary>
    private Task PreviewAsync(Member member, string expected)
    {
        var lastResponse = "";
        var settings = CreateSourceSettings();
        return Wait.UntilAsync(
            async () =>
            {
                var preview = new Uri(member.Connect, "connector-plugins/FileStreamSource/preview?count=1");
                using var response = await _http.PostAsJsonAsync(preview, settings);
                lastResponse = await response.Content.ReadAsStringAsync();
                return lastResponse.Contains(expected, StringComparison.Ordinal);
            },
            () => $"node {member.Id} answers '{expected}', not {lastResponse}");
    }

    private async Task<IPage> OpenAsync(string user, Member member)
    {
        var page = await browser.OpenAsync($"http://{user}:{Password}@{member.Console.Authority}/assets/milena.svg");
        await page.GotoAsync(new Uri(member.Console, "connectors").AbsoluteUri);
        await page.GetByRole(AriaRole.Link, new() { Name = "Plug-ins" }).ClickAsync();
        return page;
    }

    private Task StartAsync(Member member, bool hasFeed)
    {
        var users = $"user_{Installer}=\"{Password}\" user_sam=\"{Password}\"";
        return Task.Run(() => member.Process.Start(
            "--node-id", $"{member.Id}", "--cluster-listen", member.Cluster, "--join",
            string.Join(',', _members[..3].Select(voter => voter.Cluster)),
            "--connect-listen", member.Connect.Authority, "--console-listen", member.Console.Authority,
            "--set", "milena.http.authentication=basic",
            "--set", $"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required {users};",
            "--set", $"milena.connect.files.folders={_members[0].Process.Data}",
            "--set", "milena.connect.hub.secret.key=0123456789abcdef0123456789abcdef",
            "--set", $"milena.connect.hub.installers=User:{Installer}",
            "--set", $"milena.connect.hub.feeds={(hasFeed ? _feed.FullName : "")}"));
    }

    private sealed record Member(int Id)
    {
        public NodeProcess Process { get; } = new();

        public string Cluster { get; } = $"127.0.0.1:{FreePorts.InARow(2)}";

        public Uri Connect { get; } = new($"http://127.0.0.1:{FreePorts.One()}");

        public Uri Console { get; } = new($"http://127.0.0.1:{FreePorts.One()}");
    }
}
