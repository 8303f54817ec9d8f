using System.Net;
using System.Net.Sockets;
using System.Text;
using BenchmarkDotNet.Attributes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Milena.Client;
using Milena.SchemaRegistry;
using Milena.Schemas;
using Milena.Testing;

namespace Milena.Benchmarks;

/// <summary>
/// Compares a schema lookup by id with an empty endpoint on the same kind of web server.
/// </summary>
public class RegistryBenchmarks
{
    /// <summary>The number of pipelined requests. Pipelining keeps the client's share of the time small.</summary>
    private const int Requests = 64;

    private WebApplication? _emptyServer;
    private MilenaTestBroker? _broker;
    private MilenaClient? _client;
    private RegistryServer? _registry;
    private Pipeline? _emptyServerPipeline;
    private Pipeline? _registryPipeline;

    [GlobalSetup]
    public async Task SetUpAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.Listen(IPAddress.Loopback, 0));
        _emptyServer = builder.Build();
        _emptyServer.Run(context =>
        {
            context.Response.ContentLength = 0;
            return Task.CompletedTask;
        });
        await _emptyServer.StartAsync();
        _broker = await MilenaTestBroker.StartAsync();
        _client = _broker.CreateClient();
        _registry = await RegistryServer.StartAsync(new IPEndPoint(IPAddress.Loopback, 0), _client);
        var schema = await _registry.Schemas.RegisterAsync(
            "users",
            new SchemaDefinition(
                SchemaFormat.Avro, """{"type":"record","name":"User","fields":[{"name":"id","type":"int"}]}"""));
        _emptyServerPipeline = new Pipeline(new Uri(_emptyServer.Urls.First()), "/");
        _registryPipeline = new Pipeline(_registry.Address, $"/schemas/ids/{schema.Id}");
    }

    [Benchmark(Baseline = true, OperationsPerInvoke = Requests)]
    public void AnEmptyEndpoint() => _emptyServerPipeline!.Run();

    [Benchmark(OperationsPerInvoke = Requests)]
    public void ASchemaById() => _registryPipeline!.Run();

    [GlobalCleanup]
    public async Task CleanUpAsync()
    {
        _emptyServerPipeline!.Dispose();
        _registryPipeline!.Dispose();
        await _registry!.DisposeAsync();
        await _client!.DisposeAsync();
        await _broker!.DisposeAsync();
        await _emptyServer!.DisposeAsync();
    }

    /// <summary>One connection, on which requests follow each other without waiting for responses.</summary>
    private sealed class Pipeline : IDisposable
    {
        private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        private readonly byte[] _requests;
        private readonly byte[] _responses;

        public Pipeline(Uri server, string path)
        {
            var request = Encoding.ASCII.GetBytes(
                $"GET {path} HTTP/1.1\r\nHost: {server.Authority}\r\nAccept: application/vnd.schemaregistry.v1+json\r\n\r\n");
            _socket.Connect(server.Host, server.Port);
            _socket.Send(request);
            // All responses have the length of the first, which comes in one piece.
            var first = new byte[4096];
            var length = _socket.Receive(first);
            if (!Encoding.ASCII.GetString(first, 0, length).StartsWith("HTTP/1.1 200", StringComparison.Ordinal))
            {
                throw new InvalidOperationException(Encoding.UTF8.GetString(first, 0, length));
            }

            _requests = [.. Enumerable.Repeat(request, Requests).SelectMany(bytes => bytes)];
            _responses = new byte[length * Requests];
        }

        public void Run()
        {
            _socket.Send(_requests);
            for (var read = 0; read < _responses.Length;)
            {
                read += _socket.Receive(_responses, read, _responses.Length - read, SocketFlags.None);
            }
        }

        public void Dispose() => _socket.Dispose();
    }
}
