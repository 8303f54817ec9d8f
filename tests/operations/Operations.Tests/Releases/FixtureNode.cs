using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Commands;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Operations.Tests.Releases;

/// <summary>A node on a fixture's data directory: the release's process, or this build in the test's.</summary>
/// <param name="firstPort">It listens on <see cref="PortCount"/> ports from this one.</param>
internal sealed class FixtureNode(Fixture fixture, string folder, int firstPort) : IAsyncDisposable
{
    public const int PortCount = 6;
    public const string Operator = "operator";
    public const string Password = "password";

    private readonly InProcessCluster _cluster = new(1) { Modules = NodeModules.All };
    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private NodeProcess? _process;
    private MilenaClient? _client;

    public int Port => firstPort;

    public string Address => AddressOf(0);

    public string SaslAddress => AddressOf(1);

    public string Registry => $"http://{AddressOf(2)}";

    public string Worker => $"http://{AddressOf(3)}";

    public string Sql => $"http://{AddressOf(4)}";

    public string PostgresAddress => AddressOf(5);

    public string Data => fixture.PathOf(folder);

    public ClientOptions ClientOptions { get; } = new()
    {
        AllowTopicCreation = false,
        CallTimeout = Wait.Timeout,
        RequestTimeout = Wait.Timeout,
        Time = fixture.Program ?? TimeProvider.System,
    };

    public MilenaClient Client => _client ?? throw new InvalidOperationException($"The node of {folder} does not run.");

    public AdminClient Admin => Client.Admin;

    /// <summary>Its warnings, for the message of a failure.</summary>
    public Recorded<string> Log { get; } = [];

    public static string AddLogin(string url) => $"http://{Operator}:{Password}@{new Uri(url).Authority}";

    public async Task StartAsync()
    {
        Directory.CreateDirectory($"{Data}-tier");
        var arguments = FixtureSettings.ListArguments(fixture, this);
        if (fixture.Program is { } program)
        {
            _process = new NodeProcess(Data, Port) { Executable = program.Executable, OnLine = Log.Add };
            foreach (var (name, value) in program.Variables)
            {
                _process.Variables[name] = value;
            }

            await Task.Run(() => _process.Start(["--node-id", "1", .. arguments]));
        }
        else
        {
            var logs = new CapturedLogs { MinLevel = LogLevel.Warning, Heard = Log.Add };
            var node = await _cluster.StartAsync(1, logs, Data, more: arguments);
            await node.WhenBrokersAreAsync([1]);
        }

        _client = MilenaClient.Connect(Address, ClientOptions);
    }

    public async Task StopAsync()
    {
        await DisconnectAsync();
        await _cluster.StopAsync(1);
        if (_process is not null)
        {
            Assert.Equal(0, await Task.Run(_process.Stop));
        }
    }

    /// <summary>Runs a command of the same program as the node's. The arguments must name the server.</summary>
    public async Task<ProgramResult> RunCommandAsync(params string[] arguments)
    {
        if (fixture.Program is { } program)
        {
            return await program.RunAsync(program.Executable, arguments);
        }

        using var output = new StringWriter();
        using var error = new StringWriter();
        var command = $"milena {string.Join(' ', arguments)}";
        var terminal = new Terminal(TextWriter.Synchronized(output), TextWriter.Synchronized(error));
        var commands = new CommandList(NodeModules.All, version: "");
        var exitCode = await commands.RunAsync(arguments, terminal).InTime(command);
        return new ProgramResult(command, exitCode, $"{output}", $"{error}");
    }

    /// <summary>Calls one of its services as the operator.</summary>
    /// <exception cref="HttpRequestException">The status is an error. The message has the body.</exception>
    public async Task<JsonNode> CallAsync(HttpMethod method, string url, JsonNode? body = null)
    {
        using var request = new HttpRequestMessage(method, url);
        var login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Operator}:{Password}"));
        request.Headers.Authorization = new AuthenticationHeaderValue("Basic", login);
        request.Headers.Accept.ParseAdd("application/json");
        if (body is not null)
        {
            request.Content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        }

        using var response = await _http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        if (!response.IsSuccessStatusCode)
        {
            throw new HttpRequestException($"{method} {url} {body}: {text}", inner: null, response.StatusCode);
        }

        return text.Length == 0 ? new JsonObject() : JsonNode.Parse(text)!;
    }

    public Task<JsonNode> GetAsync(string url) => CallAsync(HttpMethod.Get, url);

    public async ValueTask DisposeAsync()
    {
        await DisconnectAsync();
        _http.Dispose();
        _process?.Dispose();
        await _cluster.DisposeAsync();
    }

    private string AddressOf(int portIndex) => $"127.0.0.1:{firstPort + portIndex}";

    private ValueTask DisconnectAsync() =>
        Interlocked.Exchange(ref _client, null)?.DisposeAsync() ?? ValueTask.CompletedTask;
}
