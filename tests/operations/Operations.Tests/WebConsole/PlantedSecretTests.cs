using System.IO.Compression;
using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Connect.Runtime;
using Milena.Operations.Tests.Cli;
using Milena.Support;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>
/// Configures connectors with secrets in every supported form, against a mock service that echoes them in its errors.
/// Then verifies that no output of a real node contains a secret.
/// </summary>
[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class PlantedSecretTests(ConsoleFixture browser) : IAsyncLifetime
{
    private const string Secret = "PLANTED";
    private const string EchoPrefix = "You sent";

    private readonly NodeProcess _node = new();
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-secrets-");
    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly int _firstPort = FreePorts.InARow(5);
    private readonly Dictionary<string, Dictionary<string, string>> _connectors = [];
    private MockHttpServer _service = null!;
    private MilenaClient _client = null!;

    private string Worker => $"http://{GetServiceAddress(0)}";

    private string Sql => $"http://{GetServiceAddress(1)}";

    private string Metrics => $"http://{GetServiceAddress(3)}";

    private string[] WorkerOptions => ["--worker", Worker, "--config", PathOf("login")];

    private string[] ClusterOptions =>
        [.. WorkerOptions, "--server", _node.Address, "--sql", Sql, "--registry", $"http://{GetServiceAddress(4)}"];

    public async Task InitializeAsync()
    {
        _service = await MockHttpServer.StartAsync(context =>
        {
            var request = context.Request;
            var headers = context.Request.Headers;
            context.Response.StatusCode = request.Path == "/busy" ? 503 : 400;
            return context.Response.WriteAsync(
                $"{EchoPrefix} {request.Query["api_key"]} {headers.Authorization} {headers["X-Shop"]} {headers["X-Pin"]}");
        });
        await File.WriteAllTextAsync(PathOf("login"), "basic.auth.user.info=ada:wonderland");
        await File.WriteAllTextAsync(PathOf("provided"), $"key={Secret}-provided");
        await Task.Run(() => _node.Start(
            "--connect-listen", GetServiceAddress(0), "--sql-listen", GetServiceAddress(1), "--console-listen",
            GetServiceAddress(2), "--metrics-listen", GetServiceAddress(3), "--registry-listen", GetServiceAddress(4),
            "--set", "milena.http.authentication=basic",
            "--set", "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
                + "user_ada=\"wonderland\" user_vera=\"wonderland\";",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "super.users=User:ANONYMOUS;User:ada;Service:connect;Service:sql",
            "--set", "milena.log-format=json",
            "--set", "group.initial.rebalance.delay.ms=0",
            "--set", $"ksql.functions.shop.api.key={Secret}-function",
            "--set", $"ksql.connect.request.timeout.ms={Wait.Timeout.TotalMilliseconds}",
            "--set", "connect.config.providers=file",
            "--set", "connect.config.providers.file.class=FileConfigProvider"));
        _client = MilenaClient.Connect(_node.Address);
        await _client.Admin.CreateAclsAsync(
        [
            new(AclResourceType.Cluster, "kafka-cluster", "User:vera", AclOperation.Describe),
            new(AclResourceType.Topic, "*", "User:vera", AclOperation.Read),
        ]);
        await _client.Admin.EnsureTopicsAsync([new NewTopic("orders"), new NewTopic("letters")]);
        await _client.SendAsync("orders", "1", "{}");
        await CreateConnectorAsync(
            "feed",
            "connector.class=HttpSource",
            "kafka.topic=feed",
            $"http.request.url={_service.Address}busy?api_key={Secret}-url",
            $"http.request.headers=Authorization: Bearer {Secret}-header",
            "http.request.method=POST",
            $$"""http.request.body={"password":"{{Secret}}-body"}""",
            $"http.request.headers.sensitive=X-Pin: {Secret}-declared");
    }

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        _node.Dispose();
        await _service.DisposeAsync();
        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    [SkippableFact]
    public async Task No_output_has_a_secret()
    {
        string[] sink =
        [
            "connector.class=HttpSink",
            "topics=orders",
            "auth.type=BEARER",
            $"bearer.token={Secret}-token",
            "errors.log.enable=true",
            $"headers=X-Shop:${{file:{PathOf("provided")}:key}}",
            $"sensitive.headers=X-Pin:{Secret}-declared|X-Other:{Secret}-other",
        ];
        var rejectingUrlSetting = $"http.url={_service.Address}?api_key={Secret}%2Burl";
        await CreateConnectorAsync("failing", [.. sink, rejectingUrlSetting]);
        await CreateConnectorAsync(
            "dropping",
            [
                .. sink, rejectingUrlSetting, "errors.tolerance=all", "errors.deadletterqueue.topic.name=letters",
                "errors.deadletterqueue.context.headers.enable=true",
            ]);
        foreach (var (name, member) in new[]
        {
            ("failing", "trace"),
            ("dropping", "droppedRecords"),
            ("feed", "retrying"),
        })
        {
            await Wait.UntilAsync(
                () => SendAsync("vera", "GET", $"{Worker}/connectors/{name}/status"),
                status => status.Contains(member, StringComparison.Ordinal)
                    && status.Contains(EchoPrefix, StringComparison.Ordinal),
                status => status);
        }

        await AssertNoSecretInResponsesAsync();
        await AssertNoSecretInCommandOutputAsync();
        await using var letters = _client.CreateConsumer<string, string>(["letters"], group: null);
        var letter = (await letters.NextBatchAsync(Wait.Token()))[0];
        AssertNoSecret(
            "a dead letter",
            string.Join('\n', letter.Headers.Select(header => Encoding.UTF8.GetString(header.Value!))),
            EchoPrefix);
        AssertNoSecret("the log", _node.Output, EchoPrefix);

        var page = await browser.OpenAsync($"http://ada:wonderland@{GetServiceAddress(2)}/assets/milena.svg");
        (string, string)[] lists = [("connectors", "dropping"), ("connector/dead-letters?name=dropping", EchoPrefix)];
        foreach (var (path, shown) in _connectors.Keys.Select(name => ($"connector?name={name}", "••••••"))
            .Concat(lists))
        {
            await page.GotoAsync($"http://{GetServiceAddress(2)}/{path}");
            await Expect(page.Locator("body")).ToContainTextAsync(shown);
            AssertNoSecret(path, await page.ContentAsync());
        }
    }

    [Fact]
    public async Task Placeholders_never_overwrite_secrets_and_only_editors_can_read_the_real_values()
    {
        var config = $"{Worker}/connectors/feed/config";
        var real = await SendAsync("ada", "GET", config);
        Assert.All(
            _connectors["feed"], setting => Assert.Equal(setting.Value, (string?)JsonNode.Parse(real)![setting.Key]));
        Assert.Contains(
            $"{Secret}-body",
            await RunAsync(["connect", "config", "feed", "--show-secrets", .. WorkerOptions]),
            StringComparison.Ordinal);

        var redactedConfig = JsonNode.Parse(await SendAsync("vera", "GET", config))!.AsObject();
        Assert.Equal(4, redactedConfig.Count(setting => (string?)setting.Value == "[hidden]"));
        foreach (var method in new[] { "PUT", "PATCH" })
        {
            Assert.DoesNotContain(
                "error_code", await SendAsync("ada", method, config, redactedConfig), StringComparison.Ordinal);
            Assert.Equal(real, await SendAsync("ada", "GET", config));
        }

        // A new connector has no stored secrets, so placeholders are rejected.
        redactedConfig.Remove("name");
        Assert.Contains(
            "Give the real value",
            await SendAsync("ada", "PUT", $"{Worker}/connectors/copy/config", redactedConfig),
            StringComparison.Ordinal);
        foreach (var name in redactedConfig.Where(setting => (string?)setting.Value == "[hidden]")
            .Select(setting => setting.Key))
        {
            var copy = _connectors["feed"].ToDictionary(
                setting => setting.Key, setting => setting.Key == name ? "[hidden]" : setting.Value);
            Assert.Matches(
                $"{name} is .*Give the real value",
                await SendAsync("ada", "PUT", $"{Worker}/connectors/copy/config", copy));
        }
    }

    /// <param name="expected">Text that must be present, so that an error message cannot pass the check.</param>
    private static void AssertNoSecret(string output, string text, string expected = "")
    {
        Assert.False(text.Contains(Secret, StringComparison.Ordinal), $"{output} has a secret: {text}");
        Assert.True(text.Contains(expected, StringComparison.Ordinal), $"{output} lacks '{expected}': {text}");
    }

    private static async Task<string> RunAsync(string[] command)
    {
        var run = await Run.OfAsync(command);
        return run.Output + run.Errors;
    }

    private async Task AssertNoSecretInResponsesAsync()
    {
        await using var unopened = await ConnectServer.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        var paths = unopened.Routes.Where(route => route.StartsWith("GET ", StringComparison.Ordinal))
            .Select(route => route[4..])
            .ToList();
        foreach (var (name, settings) in _connectors)
        {
            var plugin = settings["connector.class"];
            foreach (var path in paths)
            {
                var url = new StringBuilder(Worker + path)
                    .Replace("{connector}", name)
                    .Replace("{task}", "0")
                    .Replace("{plugin}", plugin);
                var text = await SendAsync(
                    "vera",
                    "GET",
                    $"{url.Replace("{logger}", "root")}?expand=info&expand=status&rates=true&describe=true");
                Assert.DoesNotContain("error_code", text, StringComparison.Ordinal);
                AssertNoSecret(path, text);
            }

            AssertNoSecret(
                "validation",
                await SendAsync("ada", "PUT", $"{Worker}/connector-plugins/{plugin}/config/validate", settings),
                "[hidden]");
            AssertNoSecret(
                "DESCRIBE",
                await SendAsync("vera", "POST", $"{Sql}/ksql", new { ksql = $"DESCRIBE CONNECTOR `{name}`;" }),
                plugin);
        }

        AssertNoSecret(
            "SHOW",
            await SendAsync("vera", "POST", $"{Sql}/ksql", new { ksql = "SHOW CONNECTORS; SHOW PROPERTIES;" }),
            "ksql.service.id");
        AssertNoSecret(
            "preview",
            await SendAsync("ada", "POST", $"{Worker}/connector-plugins/HttpSource/preview", _connectors["feed"]));
        AssertNoSecret("readiness", await SendAsync("vera", "GET", $"{Metrics}/health/ready"));
        AssertNoSecret("metrics", await SendAsync("vera", "GET", $"{Metrics}/metrics"), "kafka_");
    }

    private async Task AssertNoSecretInCommandOutputAsync()
    {
        foreach (var name in _connectors.Keys)
        {
            foreach (var format in new[] { "table", "json" })
            {
                AssertNoSecret(
                    "config",
                    await RunAsync(["connect", "config", name, "--output", format, .. WorkerOptions]),
                    "[hidden]");
                AssertNoSecret(
                    "status", await RunAsync(["connect", "status", name, "--output", format, .. WorkerOptions]), name);
            }
        }

        AssertNoSecret("doctor", await RunAsync(["doctor", "--server", _node.Address]));
        AssertNoSecret("export", await RunAsync(["export", "--only", "connectors", .. ClusterOptions]), "bearer.token");
        var metrics = Metrics.Replace("//", "//vera:wonderland@", StringComparison.Ordinal);
        AssertNoSecret(
            "bundle",
            await RunAsync(["debug", "bundle", PathOf("bundle.zip"), "--metrics", metrics, .. ClusterOptions]));
        await using var zip = await ZipFile.OpenReadAsync(PathOf("bundle.zip"));
        foreach (var entry in zip.Entries)
        {
            using var reader = new StreamReader(await entry.OpenAsync());
            AssertNoSecret(entry.FullName, await reader.ReadToEndAsync());
        }
    }

    private async Task CreateConnectorAsync(string name, params string[] settings)
    {
        _connectors[name] = settings.Select(setting => setting.Split('=', 2))
            .ToDictionary(parts => parts[0], parts => parts[1]);
        var response = await SendAsync("ada", "PUT", $"{Worker}/connectors/{name}/config", _connectors[name]);
        Assert.False(response.Contains("error_code", StringComparison.Ordinal), response);
    }

    private async Task<string> SendAsync(string user, string method, string url, object? body = null)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), url)
        {
            Content = body is null ? null : JsonContent.Create(body),
        };
        request.Headers.Authorization = new(
            "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:wonderland")));
        using var response = await _http.SendAsync(request);
        return await response.Content.ReadAsStringAsync();
    }

    private string GetServiceAddress(int index) => $"127.0.0.1:{_firstPort + index}";

    private string PathOf(string file) => Path.Combine(_folder.FullName, file);
}
