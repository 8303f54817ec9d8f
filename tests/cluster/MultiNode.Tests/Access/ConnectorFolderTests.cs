using System.Net.Http.Json;
using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Connect.Modules;
using Milena.Node;
using Milena.Support;
using Milena.Support.Nodes;
using ConfigType = Milena.Connect.Api.ConfigType;

namespace Milena.MultiNode.Tests.Access;

[Trait("Set", "Full")]
public sealed class ConnectorFolderTests : IAsyncLifetime
{
    private const string OutsideFoldersError = "is outside the folders that connectors may use";
    private const string PathSettingNamePattern = @"(^|\.)(file|filename|path|dir|directory|folder|location|(trust|key)store|ssl\.?(key|cert|rootcert|ca\.cert))$";

    /// <summary>
    /// Settings that only look like local paths (bucket folders, a part of a record), or are always rejected.
    /// </summary>
    private static readonly string[] ExcludedSettings =
        ["topics.dir", "milena.iceberg.dir", "metadata.location", "kerberos.keytab.path"];

    private static readonly string[] BasicAuthSettings =
    [
        "milena.http.authentication=basic",
        "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ada=\"wonderland\";",
    ];

    private readonly InProcessCluster _cluster = new(1) { Modules = NodeModules.All };
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-folders-");
    private readonly HttpClient _http = new()
    {
        Timeout = Wait.Timeout,
        DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("ada:wonderland"u8)) },
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    [SkippableFact]
    public async Task Every_path_of_every_connector_must_be_within_a_listed_folder()
    {
        Skip.If(OperatingSystem.IsWindows(), "symbolic links need a privilege there");
        _folder.CreateSubdirectory("allowed");
        _folder.CreateSubdirectory("other");
        File.CreateSymbolicLink(PathOf("alias"), "allowed");
        File.CreateSymbolicLink(PathOf("allowed/out"), PathOf("other"));
        File.CreateSymbolicLink(PathOf("allowed/dangling"), "../other/new");
        File.CreateSymbolicLink(PathOf("allowed/up"), "out/../new");
        File.CreateSymbolicLink(PathOf("allowed/loop"), "loop");
        await StartAsync([.. BasicAuthSettings, $"milena.connect.files.folders={PathOf("alias")}"]);
        string[] inside = ["allowed", "allowed/new/a", "alias/a", "allowed/..a", "other/../allowed/a"];
        string[] outside =
            ["", "allowed-too/a", "allowed/../a", "allowed/out/a", "allowed/dangling", "allowed/up", "allowed/loop"];

        // Find the path settings of all built-in connectors, and validate each with allowed and forbidden paths.
        var keys = (
            from type in NodeModules.All.OfType<ConnectModule>()
                .Single()
                .LoadBuiltIn()
                .SelectMany(assembly => assembly.GetExportedTypes())
            where type.IsSubclassOf(typeof(Connector)) && !type.IsAbstract
            from key in ((Connector)Activator.CreateInstance(type)!).Config
            where key.Type == ConfigType.String
                && Regex.IsMatch(key.Name, PathSettingNamePattern)
                && !ExcludedSettings.Contains(key.Name)
            select (Class: type.Name, key.Name)).ToList();
        Assert.Contains(("FileStreamSinkConnector", "file"), keys);
        foreach (var (plugin, key) in keys)
        {
            foreach (var path in key == "file" ? inside.Concat(outside) : ["allowed/a", "allowed/out/a"])
            {
                var text =
                    await SendAsync("PUT", $"connector-plugins/{plugin}/config/validate", $"{key}={PathOf(path)}");
                Assert.Equal(
                    (plugin, key, path, outside.Contains(path)),
                    (plugin, key, path, text.Contains(OutsideFoldersError, StringComparison.Ordinal)));
            }
        }

        // The restriction also applies to the file in a SQLite URL.
        const string Jdbc = "connector-plugins/JdbcSourceConnector/config/validate";
        Assert.Contains(
            "\"error_count\":0",
            await SendAsync("PUT", Jdbc, "name=a", $"connection.url=jdbc:sqlite:{PathOf("allowed/db")}"));
        foreach (var file in new[]
        {
            PathOf("other/db"),
            PathOf("allowed/out/../db"),
            $"file:{PathOf("allowed/%2e%2e/db")}",
        })
        {
            Assert.Contains(
                OutsideFoldersError,
                await SendAsync("PUT", Jdbc, $"connection.url=jdbc:sqlite:{file}"),
                StringComparison.Ordinal);
        }

        await File.WriteAllTextAsync(PathOf("allowed/a"), "a line\n");
        const string Preview = "connector-plugins/FileStreamSource/preview?count=1";
        Assert.Contains(
            "a line",
            await SendAsync("POST", Preview, "topic=t", $"file={PathOf("allowed/a")}"),
            StringComparison.Ordinal);
        await AssertRefusedAsync("POST", Preview, "topic=t", $"file={PathOf("other/a")}");
    }

    [Fact]
    public async Task Logins_and_open_listeners_confine_even_existing_connectors_to_one_folder()
    {
        const string Config = "connectors/old/config";
        string[] source = ["connector.class=FileStreamSource", "topic=lines", $"file={PathOf("lines")}"];
        await File.WriteAllTextAsync(PathOf("lines"), "");
        await StartAsync([]);
        await SendAsync("PUT", Config, source);
        await WhenStatusAsync("RUNNING", "");
        await _cluster.StopAsync(1);

        await StartAsync(["milena.allow-open-listeners=true"]);
        await WhenStatusAsync("FAILED", OutsideFoldersError);
        await AssertRefusedAsync("PUT", "connectors/new/config", source);
        await _cluster.StopAsync(1);

        await StartAsync(BasicAuthSettings);
        await AssertRefusedAsync("PATCH", Config, "batch.size=8");
        var files = Directory.CreateDirectory(Path.Combine(_cluster.FolderOf(1), "files"));
        await SendAsync("PATCH", Config, $"file={Path.Combine(files.FullName, "lines")}");
        await WhenStatusAsync("RUNNING", "");
    }

    private async Task AssertRefusedAsync(string method, string path, params string[] settings) =>
        Assert.Matches($"\"error_code\":400.*{OutsideFoldersError}", await SendAsync(method, path, settings));

    /// <summary>
    /// Waits until the connector and its task are both in the state, and the status contains the text.
    /// </summary>
    private async Task WhenStatusAsync(string state, string text) => await Wait.UntilAsync(
        () => SendAsync("GET", "connectors/old/status"),
        status => Regex.Count(status, $"\"state\":\"{state}\"") == 2 && status.Contains(text, StringComparison.Ordinal),
        status => status);

    private async Task StartAsync(string[] settings) => await _cluster.StartAsync(1, join: "", more:
    [
        "--connect-listen", "127.0.0.1:0", "--set", "group.initial.rebalance.delay.ms=0",
        .. settings.SelectMany(setting => new[] { "--set", setting }),
    ]);

    private async Task<string> SendAsync(string method, string path, params string[] settings)
    {
        using var request =
            new HttpRequestMessage(new HttpMethod(method), new Uri(_cluster[1].AddressOf(ConnectModule.Port)!, path));
        var body = settings.Select(setting => setting.Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1]);
        request.Content = body.Count == 0 ? null : JsonContent.Create(body);
        using var response = await _http.SendAsync(request);
        return await response.Content.ReadAsStringAsync();
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);
}
