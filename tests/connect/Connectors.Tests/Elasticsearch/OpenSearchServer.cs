using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Connectors.Tests.Http;
using Milena.Support;

namespace Milena.Connectors.Tests.Elasticsearch;

/// <summary>One node of OpenSearch on free ports of 127.0.0.1. It is started when it is first needed.</summary>
public sealed class OpenSearchServer : IDisposable
{
    private static readonly string? Installation = ServerProcess.FindInstalled("opensearch");

    private readonly ServerProcess _server = new();
    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly int _port = FreePorts.InARow(2);

    public void Dispose()
    {
        _http.Dispose();
        _server.Dispose();
    }

    /// <summary>Starts the server if necessary, and deletes all data left by earlier tests.</summary>
    internal SearchEngine CreateEngine()
    {
        Skip.If(Installation is null, ServerProcess.Missing("OpenSearch"));
        if (!_server.IsStarted)
        {
            Start();
        }

        Run("DELETE", "/_data_stream/*");
        Run("DELETE", "/_index_template/*");
        Run("DELETE", "/*");
        return new Engine(this);
    }

    /// <summary>Sends a request, asserts that it succeeds, and returns the response body.</summary>
    internal JsonNode Run(string method, string path, string body = "")
    {
        var response = Send(method, path, "application/json", Encoding.UTF8.GetBytes(body));
        Assert.True(response.Status is 200 or 201, Encoding.UTF8.GetString(response.Body));
        return JsonNode.Parse(response.Body)!;
    }

    private TestResponse Send(string method, string path, string? type, byte[] body)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), $"http://127.0.0.1:{_port}{path}");
        if (body.Length > 0)
        {
            request.Content = new ByteArrayContent(body)
            {
                Headers = { ContentType = MediaTypeHeaderValue.Parse(type!) },
            };
        }

        using var response = _http.Send(request);
        using var bytes = new MemoryStream();
        response.Content.ReadAsStream().CopyTo(bytes);
        return new TestResponse(bytes.ToArray(), (int)response.StatusCode);
    }

    /// <summary>
    /// Starts OpenSearch with only its network module. Its home is a temporary folder, because it writes there.
    /// </summary>
    private void Start()
    {
        var installed = Path.Combine(Installation!, "libexec", "opensearch");
        var home = _server.Folder;
        _server.Write("config/opensearch.yml", $"""
            network.host: 127.0.0.1
            http.port: {_port}
            transport.port: {_port + 1}
            discovery.type: single-node
            cluster.routing.allocation.disk.threshold_enabled: false
            """);
        _server.Write("config/log4j2.properties", """
            appender.console.type = Console
            appender.console.name = console
            rootLogger.level = info
            rootLogger.appenderRef.console.ref = console
            """);
        foreach (var folder in new[] { "bin", "lib", "modules", "plugins", "tmp" })
        {
            Directory.CreateDirectory(Path.Combine(home, folder));
        }

        PostgreSqlServer.Run(
            "cp", "-R", Path.Combine(installed, "modules", "transport-netty4"), Path.Combine(home, "modules"));
        string[] asUser = [];
        if (Environment.IsPrivilegedProcess)
        {
            // OpenSearch refuses to run as root.
            PostgreSqlServer.Run("chown", "-R", "nobody", home);
            asUser = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"];
        }

        _server.Start(
            [
                .. asUser,
                Path.Combine(Installation!, "lib", "jvm", "bin", "java"),
                "-Xmx512m",
                .. QuickJava.Options,
                $"-javaagent:{installed}/agent/opensearch-agent.jar",
                $"-Djava.io.tmpdir={home}/tmp",
                "-Dlog4j2.disable.jmx=true",
                $"-Dopensearch.path.home={home}",
                $"-Dopensearch.path.conf={home}/config",
                "-Dopensearch.distribution.type=tar",
                "-cp",
                $"{installed}/lib/*",
                "org.opensearch.bootstrap.OpenSearch",
            ],
            () => ServerProcess.Responds($"http://127.0.0.1:{_port}/_cluster/health", "\"green\""));
    }

    private sealed class Engine(OpenSearchServer server) : SearchEngine
    {
        public override void Create(string index, string mapping) =>
            server.Run("PUT", $"/{index}", $$"""{"mappings": {{mapping}}}""");

        public override string? SourceOf(string index, string id) =>
            DocumentsOf(index).SingleOrDefault(document => (string?)document!["_id"] == id)?["_source"]!.ToJsonString();

        public override string[] IdsOf(string index) =>
            [.. DocumentsOf(index).Select(document => (string)document!["_id"]!).Order(StringComparer.Ordinal)];

        public override JsonObject MappingOf(string index) =>
            server.Run("GET", $"/{index}/_mapping").AsObject().Single().Value!["mappings"]!.AsObject();

        protected override TestResponse Respond(TestRequest request) =>
            server.Send(request.Method, request.Path, request.Headers.GetValueOrDefault("Content-Type"), request.Bytes);

        private JsonArray DocumentsOf(string index)
        {
            server.Run("POST", $"/{index}/_refresh");
            return server.Run("GET", $"/{index}/_search?size=1000")["hits"]!["hits"]!.AsArray();
        }
    }
}
