using System.Text.Json.Nodes;

namespace Milena.Support;

/// <summary>One node of Trino on a free port of 127.0.0.1.</summary>
public sealed class TrinoServer : IDisposable
{
    private static readonly string? Installation = ServerProcess.FindInstalled("trino");

    private readonly ServerProcess _server = new() { Variables = { ["AWS_EC2_METADATA_DISABLED"] = "true" } };
    private readonly HttpClient _http = new()
    {
        Timeout = Wait.Timeout,
        DefaultRequestHeaders = { { "X-Trino-User", "tests" } },
    };
    private readonly int _port = FreePorts.One();

    public static bool IsInstalled => Installation is not null;

    public string Folder => _server.Folder;

    private static string Home => Path.Combine(Installation!, "opt", "trino-server");

    /// <summary>
    /// Adds a catalog with the name of its connector. Only these connectors are loaded, of some fifty.
    /// </summary>
    public void AddCatalog(string connector, string settings)
    {
        _server.Write($"etc/catalog/{connector}.properties", $"connector.name={connector}\n{settings}");
        var plugins = Directory.CreateDirectory(Path.Combine(Folder, "plugin")).FullName;
        Directory.CreateSymbolicLink(Path.Combine(plugins, connector), Path.Combine(Home, "plugin", connector));
    }

    public void Start()
    {
        var url = $"http://127.0.0.1:{_port}";
        var settings = _server.Write("etc/config.properties", $"""
            node.environment=test
            node.bind-ip=127.0.0.1
            node.internal-address=127.0.0.1
            http-server.http.port={_port}
            http-server.log.enabled=false
            discovery.uri={url}
            web-ui.enabled=false
            """);
        _server.Start(
            [
                Path.Combine(Installation!, "lib", "jvm", "bin", "java"),
                "-Xmx1g",
                .. QuickJava.Options,
                "-Djdk.attach.allowAttachSelf=true",
                "-Duser.timezone=UTC",
                $"-Dconfig={settings}",
                "-cp",
                Path.Combine(Home, "lib", "*"),
                "io.trino.server.TrinoServer",
            ],
            () => ServerProcess.Responds($"{url}/v1/info", "\"starting\":false"));
        _http.BaseAddress = new Uri(url);
    }

    /// <returns>A JSON array for each row.</returns>
    /// <exception cref="InvalidOperationException">The statement has failed.</exception>
    public async Task<List<string>> QueryAsync(string statement)
    {
        // Trino reports that it has started before it has discovered its own node. Until then, it runs nothing.
        var rows = await Wait.UntilAsync(
            () => QueryIfNodeIsKnownAsync(statement), result => result is not null, _ => "Trino knows no node.");
        return rows!;
    }

    /// <returns>Null if Trino knows no node that could run the statement.</returns>
    private async Task<List<string>?> QueryIfNodeIsKnownAsync(string statement)
    {
        using var content = new StringContent(statement);
        using var accepted = await _http.PostAsync(new Uri("/v1/statement", UriKind.Relative), content);
        var page = JsonNode.Parse(await accepted.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!;
        var rows = new List<string>();
        while ((string?)page["nextUri"] is { } next)
        {
            page = JsonNode.Parse(await _http.GetStringAsync(new Uri(next)))!;
            rows.AddRange(page["data"]?.AsArray().Select(row => row!.ToJsonString()) ?? []);
        }

        if ((string?)page["error"]?["errorName"] == "NO_NODES_AVAILABLE")
        {
            return null;
        }

        if (page["error"] is { } error)
        {
            throw new InvalidOperationException($"{statement}: {error["message"]}");
        }

        return rows;
    }

    public void Dispose()
    {
        _http.Dispose();
        _server.Dispose();
    }
}
