using System.IO.Compression;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Connect.Runtime;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Operations.Backup;
using Milena.Operations.Connectors;
using Milena.Operations.Mirrors;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Services;

/// <summary>
/// Tests plug-in packages that are installed cluster-wide through one node. The packages contain the existing syslog
/// source, so the tests do not need to compile a plug-in.
/// </summary>
[Trait("Set", "Full")]
public sealed class ClusterPluginTests : IAsyncLifetime
{
    private const string Key = "0123456789abcdef0123456789abcdef";
    private const string Installer = "ada";
    private const string NightlySkipReason = "It starts nodes again and again: set PROFILE=nightly.";

    private InProcessCluster _cluster = new(1) { Modules = NodeModules.All };
    private readonly DirectoryInfo _feed = Directory.CreateTempSubdirectory("milena-feed-");
    private readonly HttpClient _http = new() { Timeout = 2 * Wait.Timeout };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _http.Dispose();
        _feed.Delete(recursive: true);
    }

    [Fact]
    public async Task Only_installers_can_change_packages_and_a_new_node_without_a_feed_gets_the_same_packages()
    {
        Pack("Acme.Kept");
        Pack("Acme.Removed");
        await StartAsync(1, hasFeed: true);
        await using var client = _cluster[1].CreateClient();

        // Sam is a super user but not an installer. Ivy is an installer without Alter on the cluster.
        Assert.Equal(
            HttpStatusCode.Forbidden, (await RequestAsync(1, "PUT", "connector-packages/Acme.Kept", "sam")).Status);
        Assert.Equal(
            HttpStatusCode.Forbidden, (await RequestAsync(1, "PUT", "connector-packages/Acme.Kept", "ivy")).Status);
        await AssertSucceedsAsync(1, "PUT", "connector-packages/acme.kept");
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Removed?version=1.0.0");
        Assert.Equal(
            HttpStatusCode.Forbidden,
            (await RequestAsync(1, "DELETE", "connector-packages/Acme.Removed", "sam")).Status);
        await AssertSucceedsAsync(1, "DELETE", "connector-packages/Acme.Removed");

        // A client with full access to the topic replays the old package list twice: first unchanged, then with its
        // offset field adjusted to match. Nodes must ignore both records.
        var old = await FindListAsync(client, "Acme.Removed");
        var copy = await client.SendAsync(HubOptions.ListTopic, "list", old);
        var signature = old[..old.IndexOf('{', StringComparison.Ordinal)];
        var changed = JsonNode.Parse(old[signature.Length..])!;
        changed["offset"] = copy.Offset + 1;
        await client.SendAsync(HubOptions.ListTopic, "list", signature + changed.ToJsonString());

        await StartAsync(2);
        foreach (var node in new[] { 2, 1 })
        {
            var all = await WaitForPackagesAsync(
                node, all => all.Problems.Count > 0 && GetSharedPackages(all).Any(info => info.Nodes.Count == 2));
            var package = Assert.Single(GetSharedPackages(all));
            Assert.Equal(("Acme.Kept", "User:ada"), (package.Id, package.InstalledBy));
            Assert.Equal([(1, null), (2, null)], package.Nodes);
            Assert.Contains("Syslog", Assert.Single(package.Classes).Class, StringComparison.Ordinal);
            Assert.Contains("not signed with its key", Assert.Single(all.Problems), StringComparison.Ordinal);
            Assert.Single(Directory.GetDirectories(GetHubFolder(node), "Acme.*"));
        }
    }

    [Theory]
    [InlineData("milena.connect.hub.secret.key=short", "at least 32 random characters")]
    [InlineData("milena.connect.hub.installers=User:ada", "milena.connect.hub.secret.key needs")]
    [InlineData("milena.connect.hub.installers=Service:sql", "takes users such as")]
    [InlineData("milena.connect.hub.feeds=ftp://ada:wonderland@127.0.0.1", "takes folders, and addresses")]
    public void A_node_does_not_start_with_a_wrong_setting(string setting, string expected) => Assert.Contains(
        expected,
        Assert.Throws<StartupException>(
            () => NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, ["start", "--set", setting]), [])).Message,
        StringComparison.Ordinal);

    [SkippableFact]
    public async Task A_node_without_the_key_installs_nothing_and_a_node_with_a_different_key_reports_it()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        Pack("Acme.Kept");
        await StartAsync(1, hasFeed: true);
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Kept");

        await StartAsync(2, key: null, hasFeed: true);
        Assert.Equal(HttpStatusCode.Conflict, (await RequestAsync(2, "PUT", "connector-packages/Acme.Kept")).Status);
        Assert.False((await WaitForPackagesAsync(2, _ => true)).HasHub);
        Assert.False(Directory.Exists(GetHubFolder(2)));

        await StartAsync(3, key: Key + "!");
        Assert.Empty(
            GetSharedPackages(
                await WaitForPackagesAsync(
                    3,
                    all => all.Problems.Any(problem => problem.Contains("different keys", StringComparison.Ordinal)))));
    }

    [SkippableFact]
    public async Task Nodes_keep_their_packages_when_the_topics_are_deleted_and_a_second_installation_repairs_them()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        Pack("Acme.Kept");
        Pack("Acme.Next");
        await StartAsync(1, hasFeed: true);
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Kept");
        await using var client = _cluster[1].CreateClient();
        await client.Admin.DeleteTopicAsync(HubOptions.FilesTopic);
        await client.Admin.DeleteTopicAsync(HubOptions.ListTopic);

        // Retry, because the first request may fail on the deleted topic.
        await Wait.UntilAsync(
            async () => (await RequestAsync(1, "PUT", "connector-packages/Acme.Next")).Status == HttpStatusCode.OK,
            () => "a package is installed");
        await StartAsync(2);
        var kept = GetSharedPackages(
            await WaitForPackagesAsync(
                2, all => GetSharedPackages(all).Count(package => package.Nodes.Count == 2) == 2))
            .Single(package => package.Id == "Acme.Kept");
        Assert.Null(kept.Nodes[0].Problem);
        Assert.Contains("missing or changed", kept.Nodes[1].Problem, StringComparison.Ordinal);

        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Kept");
        await WaitForPackagesAsync(
            2, all => GetSharedPackages(all).Count(package => package.Nodes is [(1, null), (2, null)]) == 2);
    }

    [SkippableFact]
    public async Task Concurrent_changes_through_two_nodes_all_apply_and_a_stopped_node_catches_up()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        string[] ids = [.. Enumerable.Range(0, 6).Select(number => $"Acme.P{number}")];
        Array.ForEach([.. ids, "Acme.Removed"], id => Pack(id));
        await StartAsync(1, hasFeed: true);
        await Task.WhenAll(StartAsync(2, hasFeed: true), StartAsync(3));
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Removed");
        await WaitForPackagesAsync(3, all => GetSharedPackages(all).Any(package => package.Classes.Count > 0));
        await _cluster.StopAsync(3);

        await Task.WhenAll(
            ids.Select((id, number) => AssertSucceedsAsync(1 + (number % 2), "PUT", $"connector-packages/{id}"))
                .Append(AssertSucceedsAsync(2, "DELETE", "connector-packages/Acme.Removed")));

        await StartAsync(3);
        var all = await WaitForPackagesAsync(
            3,
            all => GetSharedPackages(all).Count(package => package.Nodes is [(1, null), (2, null), (3, null)])
                == ids.Length);
        Assert.Equal(ids, GetSharedPackages(all).Select(package => package.Id).Order(StringComparer.Ordinal));
        Assert.Empty(Directory.GetDirectories(GetHubFolder(3), "Acme.Removed*"));
    }

    [SkippableFact]
    public async Task An_invalid_package_request_is_rejected_with_a_reason_and_leaves_no_files()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        Pack("Acme.Kept");
        Pack("Acme.Library", typeof(Assert).Assembly.Location);
        await StartAsync(1, hasFeed: true);
        foreach (var (method, path, status, expected) in new[]
        {
            ("PUT", "Acme.Missing", 400, "There is no package Acme.Missing"),
            ("PUT", "Acme.Kept?version=7.0.0", 400, "has no version 7.0.0"),
            ("PUT", "..%2FAcme.Kept", 400, "is no name of a package"),
            ("PUT", "Acme.Library", 400, "no assembly in it is written against"),
            ("DELETE", "Acme.Kept", 404, "is not installed"),
            ("DELETE", "Acme.Kept?version=", 400, "takes one version"),
        })
        {
            var response = await RequestAsync(1, method, $"connector-packages/{path}");
            Assert.Contains(expected, response.Body, StringComparison.Ordinal);
            Assert.Equal(status, (int)response.Status);
        }

        Assert.Empty(GetSharedPackages(await WaitForPackagesAsync(1, _ => true)));
        Assert.Equal(
            ["list.json"],
            Directory.GetFiles(GetHubFolder(1), "*", SearchOption.AllDirectories).Select(Path.GetFileName));

        // An assembly without a plug-in installs successfully, because the problem shows only when it is loaded.
        Pack("Acme.Hollow", Path.Combine(AppContext.BaseDirectory, "Milena.Connectors.Changes.dll"));
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Hollow");
        var hollow = GetSharedPackages(
            await WaitForPackagesAsync(
                1, all => GetSharedPackages(all).Any(package => package.Nodes.Count == 1))).Single();
        Assert.Contains("It has no plug-in", hollow.Nodes[0].Problem, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task After_a_change_of_the_key_a_new_node_gets_the_packages()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        Pack("Acme.Kept");
        await StartAsync(1, hasFeed: true);
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Kept");
        await _cluster.StopAsync(1);

        await StartAsync(1, key: Key + "!");
        await StartAsync(2, key: Key + "!");
        var all = await WaitForPackagesAsync(
            2, all => GetSharedPackages(all).Any(package => package.Nodes is [(1, null), (2, null)]));
        Assert.Empty(all.Problems);
    }

    [SkippableTheory]
    [InlineData("mirror")]
    [InlineData("restore")]
    public async Task Packages_reach_another_cluster_with_the_key_which_can_then_install_more(string way)
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        Pack("Acme.Kept");
        Pack("Acme.Next");
        await StartAsync(1, hasFeed: true);
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Kept");
        await using var first = _cluster;
        _cluster = new(1) { Modules = NodeModules.All };
        await StartAsync(1, hasFeed: true, acceptsCopies: true);

        await (way == "mirror" ? MirrorAndCutOverAsync(first) : BackUpAndRestoreAsync(first));
        await WaitForUsablePackagesAsync(1);
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Next");
        Assert.Empty((await WaitForUsablePackagesAsync(2)).Problems);
    }

    [SkippableFact]
    public async Task A_restored_list_installs_nothing_unless_the_node_accepts_copies()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        Pack("Acme.Old");
        await StartAsync(1, hasFeed: true);
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Old");
        await using var first = _cluster;
        _cluster = new(1) { Modules = NodeModules.All };
        await StartAsync(1);

        await BackUpAndRestoreAsync(first);

        var all = await WaitForPackagesAsync(
            1, all => all.Problems.Any(problem => problem.Contains("accept.copies", StringComparison.Ordinal)));
        Assert.Empty(GetSharedPackages(all));
    }

    [SkippableFact]
    public async Task A_change_of_the_log_id_brings_no_removed_package_back()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        Pack("Acme.Old");
        Pack("Acme.Next");
        await StartAsync(1, hasFeed: true);
        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Old");
        await ChangeAndRestartAsync(ConfigChange.Set("milena.log.id", Model.Uuid.ToText(Guid.NewGuid())));
        await AssertSucceedsAsync(1, "DELETE", "connector-packages/Acme.Old");

        await ChangeAndRestartAsync(ConfigChange.Reset("milena.log.id"));

        await AssertSucceedsAsync(1, "PUT", "connector-packages/Acme.Next");
        Assert.Equal("Acme.Next", Assert.Single(GetSharedPackages(await WaitForPackagesAsync(1, _ => true))).Id);

        async Task ChangeAndRestartAsync(ConfigChange change)
        {
            await using var client = MilenaClient.Connect(_cluster.BootstrapServers);
            await client.Admin.AlterConfigsAsync(ConfigResource.Topic(HubOptions.ListTopic), [change]);
            await _cluster.StopAsync(1);
            await StartAsync(1, hasFeed: true);
        }
    }

    private async Task MirrorAndCutOverAsync(InProcessCluster source)
    {
        await using var client = MilenaClient.Connect(_cluster.BootstrapServers);
        var topics = await client.Admin.StartMirrorAsync("first", new Dictionary<string, string>
        {
            ["bootstrap.servers"] = source.BootstrapServers,
            ["topics"] = "*",
            ["switch.quiet.ms"] = "1",
        });
        Assert.Empty((await WaitForUsablePackagesAsync(1)).Problems);
        await client.Admin.SwitchMirrorAsync("first", topics, now: false, Wait.Timeout);
    }

    private async Task BackUpAndRestoreAsync(InProcessCluster source)
    {
        await using var from = MilenaClient.Connect(source.BootstrapServers);
        await using var to = MilenaClient.Connect(_cluster.BootstrapServers);
        var store = new FolderStore(Path.Combine(_feed.FullName, "backup"));
        await new ClusterBackup(from, store).RunAsync(_ => true);
        await new ClusterRestore(to, store).RunAsync(new RestoreOptions(_ => true, new Dictionary<string, string>()));
    }

    private Task<PluginPackages> WaitForUsablePackagesAsync(int count) => WaitForPackagesAsync(
        1, all => GetSharedPackages(all).Count(package => package is { Nodes: [(1, null)], Classes: [_] }) == count);

    private static IEnumerable<PluginPackageInfo> GetSharedPackages(PluginPackages all) =>
        all.Packages.Where(package => package.InstalledBy is not null);

    private static async Task<string> FindListAsync(MilenaClient client, string text)
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        await using var consumer = client.CreateConsumer<string, string>([HubOptions.ListTopic], group: null);
        while (true)
        {
            foreach (var record in await consumer.NextBatchAsync(timeout.Token))
            {
                if (record.Key == "list" && record.Value!.Contains(text, StringComparison.Ordinal))
                {
                    return record.Value;
                }
            }
        }
    }

    private string GetHubFolder(int node) => Path.Combine(_cluster.FolderOf(node), "plugins", ".hub");

    /// <summary>Creates a package in the feed, padded so that it is transferred in several chunks.</summary>
    private void Pack(string id, string? assembly = null)
    {
        assembly ??= Path.Combine(AppContext.BaseDirectory, "Milena.Connectors.Syslog.dll");
        var padding = new byte[300_000];
        new Random(1).NextBytes(padding);
        var description = $"""
            <package><metadata><id>{id}</id><version>1.0.0</version><authors>Acme</authors><description>Listens.</description></metadata></package>
            """;
        using var zip = ZipFile.Open(Path.Combine(_feed.FullName, $"{id}.1.0.0.nupkg"), ZipArchiveMode.Create);
        zip.CreateEntryFromFile(assembly, $"lib/net11.0/{Path.GetFileName(assembly)}");
        foreach (var (name, content) in new[]
        {
            ($"{id}.nuspec", Encoding.UTF8.GetBytes(description)),
            ("ballast.bin", padding),
        })
        {
            using var entry = zip.CreateEntry(name).Open();
            entry.Write(content);
        }
    }

    private async Task StartAsync(int id, string? key = Key, bool hasFeed = false, bool acceptsCopies = false)
    {
        var users = string.Join(' ', new[] { Installer, "sam", "ivy" }.Select(user => $"user_{user}=\"secret\""));
        var installers = key is null ? "" : $"User:{Installer};User:ivy";
        var feeds = hasFeed ? _feed.FullName : "";
        string[] settings =
        [
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            $"super.users=User:{Installer};User:sam;User:ANONYMOUS;Service:connect",
            "milena.http.authentication=basic",
            $"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required {users};",
            "listener.name.cluster.sasl.jaas.config=PlainLoginModule required username=node password=secret;",
            $"milena.connect.hub.secret.key={key}",
            $"milena.connect.hub.installers={installers}",
            $"milena.connect.hub.feeds={feeds}",
            $"milena.connect.hub.accept.copies={acceptsCopies}",
        ];
        await _cluster.StartAsync(
            id,
            more: ["--connect-listen", "127.0.0.1:0", .. settings.SelectMany(setting => new[] { "--set", setting })]);
    }

    private async Task<(HttpStatusCode Status, string Body)> RequestAsync(
        int node, string method, string path, string user = Installer)
    {
        using var request = new HttpRequestMessage(
            new HttpMethod(method), new Uri(_cluster[node].AddressOf(ConnectModule.Port)!, path));
        request.Headers.Authorization = new AuthenticationHeaderValue(
            "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:secret")));
        using var response = await _http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private async Task AssertSucceedsAsync(int node, string method, string path)
    {
        var (status, body) = await RequestAsync(node, method, path);
        Assert.True(status == HttpStatusCode.OK, $"{method} {path}: {status} {body}");
    }

    private async Task<PluginPackages> WaitForPackagesAsync(int node, Func<PluginPackages, bool> condition)
    {
        (HttpStatusCode Status, string Body) last = (default, "");
        await Wait.UntilAsync(
            async () =>
            {
                last = await RequestAsync(node, "GET", "connector-packages");
                return last.Status == HttpStatusCode.OK && condition(PluginPackages.Of(JsonNode.Parse(last.Body)));
            },
            () => $"node {node} has the expected packages; it says {last.Body}");
        return PluginPackages.Of(JsonNode.Parse(last.Body));
    }
}
