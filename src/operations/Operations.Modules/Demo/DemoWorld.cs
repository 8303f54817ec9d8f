using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Platform;

namespace Milena.Operations.Modules.Demo;

/// <summary>The addresses of the node on which the demo creates its sample data.</summary>
/// <param name="Kafka">The bootstrap address for Kafka clients.</param>
/// <param name="Folder">The folder for the file that a connector writes.</param>
internal sealed record DemoLocations(string Kafka, Uri Registry, Uri Connect, Uri Sql, string Folder);

/// <summary>Thrown when the demo's sample data cannot be created.</summary>
internal sealed class DemoException(string message) : Exception(message);

/// <summary>
/// The demo's sample data, set up as users would do it: through the client and the HTTP APIs. It can be opened again on
/// the same folder.
/// </summary>
internal sealed class DemoWorld : IAsyncDisposable
{
    public const string SlowGroup = "billing";

    private const int Partitions = 4;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The billing time per order. It is longer than the shop needs to produce one, so the lag grows.
    /// </summary>
    private static readonly TimeSpan BillingTimePerOrder = TimeSpan.FromMilliseconds(120);

    private readonly DemoLocations _locations;
    private readonly MilenaClient _client;
    private readonly CancellationTokenSource _ending = new();
    private Task _billing = Task.CompletedTask;

    private DemoWorld(DemoLocations locations)
    {
        _locations = locations;
        _client = MilenaClient.Connect(locations.Kafka, new ClientOptions { ClientId = "demo" });
    }

    public string Address => _locations.Kafka;

    public string SinkFile => Path.Combine(_locations.Folder, "red-widgets.txt");

    /// <summary>Creates the topics, connectors and queries, and starts the slow consumer.</summary>
    /// <exception cref="DemoException">A service rejects a request.</exception>
    public static async Task<DemoWorld> OpenAsync(DemoLocations locations, CancellationToken cancellation)
    {
        var world = new DemoWorld(locations);
        try
        {
            await world.CreateSampleDataAsync(cancellation);
            world._billing = world.BillAsync(world._ending.Token);
            return world;
        }
        catch
        {
            await world.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _billing;
        await _client.DisposeAsync();
        _ending.Dispose();
    }

    private async Task CreateSampleDataAsync(CancellationToken cancellation)
    {
        using var http = HttpClientFactory.CreateClient(
            HttpHandlerOptions.RuntimeDefaults, new HttpClientOptions { Timeout = Timeout });
        foreach (var topic in DemoData.Sources.Values.Select(config => config["kafka.topic"]))
        {
            await CreateTopicAsync(topic, cancellation);
        }

        foreach (var (name, config) in DemoData.Sources)
        {
            using var response = await http.PutAsJsonAsync(
                new Uri(_locations.Connect, $"connectors/{name}/config"), config, cancellation);
            if (!response.IsSuccessStatusCode)
            {
                throw new DemoException($"{name}: {await response.Content.ReadAsStringAsync(cancellation)}");
            }
        }

        foreach (var subject in DemoData.Subjects)
        {
            await WaitForSchemaAsync(http, subject, cancellation);
        }

        using var sql = new SqlClient(_locations.Sql.ToString()).With("auto.offset.reset", "earliest");
        foreach (var statement in DemoData.Statements)
        {
            await sql.ExecuteAsync(statement, cancellation);
        }

        await sql.ExecuteAsync(
            $"""
            CREATE SINK CONNECTOR IF NOT EXISTS `red-widgets-to-file` WITH (
              'connector.class'='FileStreamSink', 'topics'='WIDGETS_RED', 'file'={SinkFile},
              'key.converter'='org.apache.kafka.connect.storage.StringConverter', 'value.converter'='org.apache.kafka.connect.storage.StringConverter');
            """,
            cancellation);
    }

    private async Task CreateTopicAsync(string topic, CancellationToken cancellation)
    {
        try
        {
            await _client.Admin.CreateTopicAsync(topic, Partitions, cancellation: cancellation);
        }
        catch (ClientException e) when (e.Code == Model.ErrorCode.TopicAlreadyExists)
        {
            // An earlier demo in the same data folder has created the topic.
        }
    }

    /// <summary>Waits for a subject, which a connector registers only when it produces its first record.</summary>
    private async Task WaitForSchemaAsync(HttpClient http, string subject, CancellationToken cancellation)
    {
        var address = new Uri(_locations.Registry, $"subjects/{subject}/versions/latest");
        var waited = Stopwatch.StartNew();
        while (waited.Elapsed < Timeout)
        {
            using var response = await http.GetAsync(address, cancellation);
            if (response.StatusCode != HttpStatusCode.NotFound)
            {
                response.EnsureSuccessStatusCode();
                return;
            }

            await Task.Delay(PollInterval, cancellation);
        }

        throw new DemoException(
            $"No connector has registered {subject}. See {new Uri(_locations.Connect, "connectors?expand=status")}");
    }

    /// <summary>Consumes orders more slowly than they are produced, so that the group's lag grows.</summary>
    private async Task BillAsync(CancellationToken cancellation)
    {
        try
        {
            await foreach (var _ in _client.ConsumeAsync<byte[], byte[]>("orders", SlowGroup, cancellation))
            {
                await Task.Delay(BillingTimePerOrder, cancellation);
            }
        }
        catch (Exception) when (cancellation.IsCancellationRequested)
        {
            // The demo ends.
        }
    }
}
