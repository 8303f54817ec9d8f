using System.Net;
using System.Text;
using System.Text.Json;
using Akka.Actor;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Schemas;
using Milena.Support;
using Milena.Testing;

namespace Milena.Connect.Integration.Tests.Runtime;

/// <summary>A test fixture with a broker and a Connect worker, which tests control through the REST API.</summary>
public class ConnectInTest : IAsyncLifetime, IAsyncDisposable
{
    /// <summary>
    /// Long enough to outlast a stall of the test machine, because a lost session would cause duplicate deliveries.
    /// </summary>
    public static readonly TimeSpan SessionTimeout = TimeSpan.FromMinutes(1);

    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly List<ConnectServer> _workers = [];
    private readonly ActorSystem _system = ActorSystem.Create("connect", "akka.loglevel = WARNING");
    private readonly CapturedLogs _logs = new();
    private MilenaTestBroker _broker = null!;

    public MilenaClient Client { get; private set; } = null!;

    /// <summary>The latest log lines of the workers and clients, for use in failure messages.</summary>
    public string Logs => string.Join('\n', _logs.Messages.TakeLast(60));

    /// <inheritdoc cref="CapturedLogs.WhenLoggedAsync"/>
    public Task WhenLoggedAsync(string text) => _logs.WhenLoggedAsync(text);

    public string BrokerAddress => _broker.BootstrapServers;

    public ConnectServer Worker => _workers[0];

    /// <summary>Worker settings that add to or override the fixture's defaults.</summary>
    protected virtual IReadOnlyDictionary<string, string?> MoreSettings { get; } = new Dictionary<string, string?>();

    protected virtual TimeSpan RestartPause => TimeSpan.FromMilliseconds(500);

    public TestBrokerOptions? BrokerOptions { get; init; }

    public async Task InitializeAsync()
    {
        _broker = await MilenaTestBroker.StartAsync(BrokerOptions);
        Client = _broker.CreateClient(new ClientOptions { Time = _broker.Clock, Logs = _logs });
        await StartWorkerAsync();
    }

    public async Task<ConnectServer> StartWorkerAsync(MilenaClient? client = null)
    {
        var settings = new Dictionary<string, string?>(new ConnectOptions().Settings)
        {
            ["offset.flush.interval.ms"] = "500",
            // A task that is abandoned after this timeout does not commit its final offsets, so allow plenty of time.
            ["task.shutdown.graceful.timeout.ms"] = "60000",
            ["consumer.session.timeout.ms"] = $"{SessionTimeout.TotalMilliseconds}",
            ["consumer.heartbeat.interval.ms"] = "500",
            ["config.providers"] = "env",
            ["config.providers.env.class"] = "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        };
        foreach (var (name, value) in MoreSettings)
        {
            settings[name] = value;
        }

        var options = new ConnectOptions
        {
            Plugins = [typeof(ConnectInTest).Assembly],
            MinRestartPause = RestartPause,
            SecretCheckInterval = TimeSpan.FromMilliseconds(200),
            HeartbeatInterval = TimeSpan.FromMilliseconds(200),
            SessionTimeout = SessionTimeout,
            PreviewTimeout = Wait.Timeout,
            Settings = settings,
        };
        var worker = await ConnectServer.BindAsync(new IPEndPoint(IPAddress.Loopback, 0), options, new OwnLogs(_logs));
        _workers.Add(worker);
        worker.Open(client ?? Client, new NoRegistry(), _system);
        return worker;
    }

    /// <summary>Kills the broker and restarts it.</summary>
    /// <param name="logged">A log message to wait for before the restart, or null to restart immediately.</param>
    public async Task CrashBrokerAsync(string? logged = null)
    {
        await _broker.KillAsync();
        if (logged is not null)
        {
            await WhenLoggedAsync(logged);
        }

        await _broker.RestartAsync();
    }

    public async Task StopWorkerAsync(ConnectServer worker)
    {
        _workers.Remove(worker);
        await worker.DisposeAsync();
    }

    /// <param name="json">Null for no body.</param>
    /// <returns>The status, and the response's body; undefined where there is none.</returns>
    public async Task<(HttpStatusCode Status, JsonElement Body)> SendAsync(
        string method, string path, string? json = null)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), new Uri(Worker.Address, path));
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using var response = await _http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        return (response.StatusCode, text.Length == 0 ? default : JsonDocument.Parse(text).RootElement);
    }

    /// <summary>Sends a request, asserts that it succeeds, and returns the response body.</summary>
    public async Task<JsonElement> DoAsync(string method, string path, string? json = null)
    {
        var (status, body) = await SendAsync(method, path, json);
        Assert.True((int)status is >= 200 and < 300, $"{method} {path}: {status} {body}");
        return body;
    }

    public Task<JsonElement> CreateAsync(string name, params (string Name, string Value)[] settings) =>
        DoAsync("POST", "/connectors",
            JsonSerializer.Serialize(
                new { name, config = settings.ToDictionary(setting => setting.Name, setting => setting.Value) }));

    /// <summary>Waits until the connector's status matches the predicate, and returns the status.</summary>
    public Task<JsonElement> WhenStatusAsync(string connector, Func<JsonElement, bool> isExpected) =>
        WhenAsync(Worker.NextStatusChange, $"/connectors/{connector}/status", isExpected);

    /// <summary>Waits until the connector has generated its task configurations, and returns them.</summary>
    public Task<JsonElement> WhenTasksConfiguredAsync(string connector) =>
        WhenAsync(Worker.NextStatusChange, $"/connectors/{connector}/tasks", tasks => tasks.GetArrayLength() > 0);

    /// <summary>Completes when the connector's list of topics is this topic alone.</summary>
    public Task WhenTopicIsListedAsync(string connector, string topic) => WhenAsync(
        Worker.NextStatusChange,
        $"/connectors/{connector}/topics",
        body => body.GetProperty(connector)
            .GetProperty("topics")
            .EnumerateArray()
            .Select(name => name.GetString())
            .SequenceEqual([topic]));

    /// <summary>
    /// Completes with the connector's offsets as soon as it has committed at least this offset for its only partition.
    /// </summary>
    /// <remarks>Also watches the broker, because the worker does not signal a commit whose response was lost.</remarks>
    public Task<JsonElement> WhenCommittedAsync(string connector, long offset) => WhenAsync(
        () => Task.WhenAny(Worker.NextCommit(), _broker.NextChangeAsync()),
        $"/connectors/{connector}/offsets",
        offsets => OffsetOf(offsets) >= offset);

    /// <summary>The numeric offset of a single-partition connector, or null before its first commit.</summary>
    public static long? OffsetOf(JsonElement offsets) => offsets.GetProperty("offsets").EnumerateArray()
        .Select(partition => (long?)partition.GetProperty("offset").EnumerateObject().Single().Value.GetInt64())
        .SingleOrDefault();

    /// <summary>Waits until the connector and all of its tasks are in a state.</summary>
    public Task<JsonElement> WhenStateAsync(string connector, string state, int tasks = 1) => WhenStatusAsync(
        connector,
        status =>
            StateOf(status.GetProperty("connector")) == state && status.GetProperty("tasks").GetArrayLength() == tasks
                && status.GetProperty("tasks").EnumerateArray().All(task => StateOf(task) == state));

    public static string StateOf(JsonElement job) => job.GetProperty("state").GetString()!;

    /// <summary>The first records of a topic, in the order of their partitions.</summary>
    public async Task<List<ConsumedRecord<string, string>>> ReadAsync(
        string topic, int count, bool readCommitted = false)
    {
        var timeout = Wait.Token();
        await using var consumer = Client.CreateConsumer<string, string>(
            [topic], group: null, new ConsumerOptions { ReadCommitted = readCommitted });
        var records = new List<ConsumedRecord<string, string>>();
        try
        {
            while (records.Count < count)
            {
                records.AddRange(await consumer.NextBatchAsync(timeout));
            }
        }
        catch (OperationCanceledException)
        {
            Assert.Fail(
                $"{topic} has {records.Count} records, and {count} are expected: {string.Join(", ", records.Select(record => record.Value))}");
        }

        return records;
    }

    public async Task DisposeAsync()
    {
        foreach (var worker in _workers)
        {
            await worker.DisposeAsync();
        }

        await _system.Terminate();
        await Client.DisposeAsync();
        await _broker.DisposeAsync();
        _http.Dispose();
    }

    async ValueTask IAsyncDisposable.DisposeAsync() => await DisposeAsync();

    private async Task<JsonElement> WhenAsync(Func<Task> nextChange, string path, Func<JsonElement, bool> isExpected)
    {
        // A worker fails requests while its broker starts. Nothing signals the end of that period, so poll.
        var (_, body) = await Wait.WhenAsync(
            nextChange,
            () => Wait.UntilAsync(
                () => SendAsync("GET", path), response => response.Status < HttpStatusCode.InternalServerError),
            response => response.Status == HttpStatusCode.OK && isExpected(response.Body),
            response => $"{path} says {response.Status} {response.Body}\n{Logs}");
        return body;
    }

    /// <summary>Captures only Connect's log categories, omitting the web host's request logs.</summary>
    private sealed class OwnLogs(CapturedLogs logs) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) =>
            categoryName.StartsWith("Milena.Connect", StringComparison.Ordinal) ? logs : NullLogger.Instance;

        public void AddProvider(ILoggerProvider provider) => logs.AddProvider(provider);

        public void Dispose()
        {
        }
    }

    /// <summary>A schema registry that fails every call, because the test connectors do not use one.</summary>
    internal sealed class NoRegistry : ISchemaRegistry
    {
        public ValueTask<RegisteredSchema> GetAsync(
            int id, string? subject = null, CancellationToken cancellation = default) => throw CreateNoRegistryError();

        public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
            throw CreateNoRegistryError();

        public ValueTask<RegisteredSchema> GetVersionAsync(
            string subject, int? version = null, CancellationToken cancellation = default) =>
            throw CreateNoRegistryError();

        public ValueTask<RegisteredSchema> FindAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) => throw CreateNoRegistryError();

        public ValueTask<RegisteredSchema> RegisterAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) => throw CreateNoRegistryError();

        private static RegistryException CreateNoRegistryError() => new(0, "This test has no schema registry.");
    }
}
