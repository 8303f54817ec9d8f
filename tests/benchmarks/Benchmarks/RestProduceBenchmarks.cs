using System.Net;
using System.Text;
using BenchmarkDotNet.Attributes;
using Milena.Client;
using Milena.RestProxy;
using Milena.Schemas;
using Milena.Testing;

namespace Milena.Benchmarks;

/// <summary>
/// The same records sent with the .NET client, and as one stream over HTTP through the proxy. One operation is one
/// record.
/// </summary>
public class RestProduceBenchmarks
{
    private const int Records = 20_000;
    private const string Topic = "records";

    private MilenaTestBroker _broker = null!;
    private MilenaClient _client = null!;
    private RestServer _proxy = null!;
    private HttpClient _http = null!;
    private Uri _url = null!;
    private byte[] _value = null!;
    private byte[] _body = null!;

    [Params(100, 1024)]
    public int ValueBytes { get; set; }

    [GlobalSetup]
    public async Task Start()
    {
        _broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Topics =
            [
                new TestTopic(Topic, Partitions: 4)
                {
                    Settings = new Dictionary<string, string>
                    {
                        ["retention.bytes"] = "100000000",
                        ["segment.bytes"] = "100000000",
                    }
                }
            ],
            Settings = new Dictionary<string, string> { ["log.retention.check.interval.ms"] = "1000" },
        });
        _client = MilenaClient.Connect(_broker.BootstrapServers);
        _proxy = await RestServer.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        _proxy.Open(_client, new NoSchemas());
        _http = new HttpClient();
        _url = new Uri(
            _proxy.Address, $"/v3/clusters/{(await _client.Admin.DescribeClusterAsync()).Id}/topics/{Topic}/records");
        _value = new byte[ValueBytes];
        new Random(1).NextBytes(_value);
        _body = Encoding.UTF8.GetBytes(
            string.Concat(
                Enumerable.Repeat(
                    $$$"""{"value":{"type":"BINARY","data":"{{{Convert.ToBase64String(_value)}}}"}}""", Records)));
    }

    [Benchmark(Baseline = true, OperationsPerInvoke = Records)]
    public async Task Client()
    {
        var sending = new ValueTask<RecordPosition>[Records];
        for (var i = 0; i < Records; i++)
        {
            sending[i] = _client.SendAsync<byte[], byte[]>(Topic, null, _value);
        }

        foreach (var record in sending)
        {
            await record;
        }
    }

    [Benchmark(OperationsPerInvoke = Records)]
    public async Task Rest()
    {
        using var content = new ByteArrayContent(_body);
        using var request = new HttpRequestMessage(HttpMethod.Post, _url) { Content = content };
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        await using var responses = await response.Content.ReadAsStreamAsync();
        var buffer = new byte[1 << 16];
        var lines = 0;
        for (int read; (read = await responses.ReadAsync(buffer)) > 0;)
        {
            lines += buffer.AsSpan(0, read).Count((byte)'\n');
        }

        if (lines != Records)
        {
            throw new InvalidOperationException($"{Records} records have {lines} answers.");
        }
    }

    [GlobalCleanup]
    public async Task Stop()
    {
        _http.Dispose();
        await _proxy.DisposeAsync();
        await _client.DisposeAsync();
        await _broker.DisposeAsync();
    }

    /// <summary>An empty registry, because the benchmark's records use no schemas.</summary>
    private sealed class NoSchemas : ISchemaRegistry
    {
        public ValueTask<RegisteredSchema> GetAsync(
            int id, string? subject = null, CancellationToken cancellation = default) =>
                throw CreateSchemaNotFoundError();

        public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
            throw CreateSchemaNotFoundError();

        public ValueTask<RegisteredSchema> GetVersionAsync(
            string subject, int? version = null, CancellationToken cancellation = default) =>
            throw CreateSchemaNotFoundError();

        public ValueTask<RegisteredSchema> FindAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) => throw CreateSchemaNotFoundError();

        public ValueTask<RegisteredSchema> RegisterAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) => throw CreateSchemaNotFoundError();

        private static RegistryException CreateSchemaNotFoundError() => new(40403, "There is no schema.");
    }
}
