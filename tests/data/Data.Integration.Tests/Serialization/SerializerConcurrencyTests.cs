using System.Collections;
using System.Collections.Concurrent;
using Milena.Client;
using Milena.Schemas;
using Milena.Schemas.Serdes;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>An application has one serializer for a type, which all of its producers and consumers share.</summary>
public sealed class SerializerConcurrencyTests
{
    [Fact]
    public async Task Interleaved_reads_each_use_their_own_writer_schema()
    {
        using var handler = new Handler((request, _) =>
        {
            var isFirstId = request.RequestUri!.AbsolutePath.EndsWith("/1", StringComparison.Ordinal);
            var schema = isFirstId ? Schema("First", "Second") : Schema("Second", "First");
            return Task.FromResult(Respond(schema));
        });
        using var registry =
            new SchemaRegistryClient("http://registry", new SchemaRegistryOptions { Handler = handler });
        var serde = (IRecordSerde<Pair>)registry.Avro<Pair>();
        byte[] dataWithSchema1 = [0, 0, 0, 0, 1, 2, 4], dataWithSchema2 = [0, 0, 0, 0, 2, 2, 4];
        Assert.Equal(new Pair(2, 1), await serde.ReadAsync(dataWithSchema2));
        Assert.Equal(new Pair(1, 2), await serde.ReadAsync(dataWithSchema1));
        var interleavingHeaders =
            new Meanwhile(
                () => Assert.Equal(new Pair(2, 1), serde.Read(dataWithSchema2, new RecordPart("pairs", isKey: false))));
        Assert.Equal(
            new Pair(1, 2), serde.Read(dataWithSchema1, new RecordPart("pairs", isKey: false, interleavingHeaders)));
        Assert.True(interleavingHeaders.HasRun);
    }

    [Fact]
    public async Task Concurrent_writes_share_one_schema_registration()
    {
        var requests = new ConcurrentQueue<string>();
        var gate = new TaskCompletionSource();
        using var handler = new Handler(async (request, cancellation) =>
        {
            requests.Enqueue($"{request.Method} {request.RequestUri!.AbsolutePath}");
            await gate.Task.WaitAsync(cancellation);
            return Respond(Schema("First", "Second"));
        });
        using var registry =
            new SchemaRegistryClient("http://registry", new SchemaRegistryOptions { Handler = handler });
        var serde = registry.Avro<Pair>();
        using var cancellationSource = new CancellationTokenSource();
        var cancelled = ((IRecordSerde<Pair>)serde)
            .PrepareToWriteAsync(new(1, 2), new RecordPart("pairs", isKey: false), cancellationSource.Token)
            .AsTask();
        var waiting = Enumerable.Range(0, 20).Select(_ => serde.WriteAsync(new(1, 2), "pairs")).ToList();
        await cancellationSource.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        gate.SetResult();
        Assert.All(await Task.WhenAll(waiting), bytes => Assert.Equal([0, 0, 0, 0, 7, 2, 4], bytes));
        Assert.Equal(["POST /subjects/pairs-value/versions"], requests);
    }

    [Fact]
    public async Task A_failed_registration_is_retried_by_the_next_write()
    {
        var isDown = true;
        using var handler = new Handler((_, _) =>
        {
            if (isDown)
            {
                throw new HttpRequestException("Connection refused");
            }

            return Task.FromResult(Respond(Schema("First", "Second")));
        });
        using var registry =
            new SchemaRegistryClient("http://registry", new SchemaRegistryOptions { Handler = handler, Retries = 0 });
        var serde = registry.Avro<Pair>();
        await Assert.ThrowsAsync<RegistryException>(() => serde.WriteAsync(new(1, 2)));
        isDown = false;
        Assert.Equal([0, 0, 0, 0, 7, 2, 4], await serde.WriteAsync(new(1, 2)));
    }

    public sealed record Pair(long First, long Second);

    private static string Schema(params string[] fields) =>
        $$"""{"type":"record","name":"Pair","fields":[{{string.Join(',', fields.Select(name => $$"""{"name":"{{name}}","type":"long"}"""))}}]}""";

    private static HttpResponseMessage Respond(string schema) =>
        new()
        {
            Content = new StringContent(
                new System.Text.Json.Nodes.JsonObject { ["id"] = 7, ["schema"] = schema }.ToJsonString()),
        };

    /// <summary>Empty headers that run an action when they are first read, to simulate another thread.</summary>
    private sealed class Meanwhile(Action act) : IReadOnlyList<KeyValuePair<string, byte[]?>>
    {
        public bool HasRun { get; private set; }

        public int Count
        {
            get
            {
                if (!HasRun)
                {
                    HasRun = true;
                    act();
                }

                return 0;
            }
        }

        public KeyValuePair<string, byte[]?> this[int index] => throw new ArgumentOutOfRangeException(nameof(index));

        public IEnumerator<KeyValuePair<string, byte[]?>> GetEnumerator() =>
            Enumerable.Empty<KeyValuePair<string, byte[]?>>().GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    private sealed class Handler(Func<HttpRequestMessage, CancellationToken, Task<HttpResponseMessage>> response)
        : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            response(request, cancellationToken);
    }
}
