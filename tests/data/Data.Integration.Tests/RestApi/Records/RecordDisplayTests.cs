using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Http;
using Milena.RestProxy.Records;
using Milena.RestProxy.V3.Consuming;
using Milena.Schemas;

namespace Milena.Data.Integration.Tests.RestApi.Records;

public sealed class RecordDisplayTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(408)]
    [InlineData(429)]
    [InlineData(500)]
    [InlineData(503)]
    [InlineData(42901)]
    [InlineData(50001)]
    public async Task Values_fall_back_to_binary_only_until_the_registry_recovers(int error)
    {
        var registry = new Failing { Error = error };
        await registry.Inner.RegisterAsync("a", new SchemaDefinition(SchemaFormat.Avro, "\"long\""));
        var text = new RecordText(new RecordCodecs(registry), registry, keyFormat: null, valueFormat: null);
        Assert.Equal("BINARY", await GetDisplayedTypeAsync());
        registry.Error = null;
        Assert.Equal("AVRO", await GetDisplayedTypeAsync());

        async Task<string?> GetDisplayedTypeAsync()
        {
            var json = new ArrayBufferWriter<byte>();
            await text.WriteAsync(
                new ConsumedRecord<byte[], byte[]>("t", 0, 0, DateTimeOffset.UnixEpoch, null, [0, 0, 0, 0, 1, 2], []),
                json,
                CancellationToken.None);
            return (string?)JsonNode.Parse(Encoding.UTF8.GetString(json.WrittenSpan))!["value"]!["type"];
        }
    }

    [Theory]
    [InlineData(429)]
    [InlineData(503)]
    public async Task A_busy_registry_does_not_make_a_record_invalid(int error)
    {
        var codecs = new RecordCodecs(new Failing { Error = error });
        var choice = new SchemaChoice { Format = EmbeddedFormat.Avro, Text = "\"long\"" };
        await using var json = new Utf8JsonWriter(Stream.Null);

        var writeError = await Assert.ThrowsAsync<RejectedException>(
            () => codecs.FindWriterAsync("t", KeyOrValue.Value, choice).AsTask());
        var readError = await Assert.ThrowsAsync<RejectedException>(
            () => codecs.WriteJsonAsync(json, EmbeddedFormat.Avro, KeyOrValue.Value, [0, 0, 0, 0, 1, 2], []).AsTask());

        Assert.Equal(error, writeError.Status);
        Assert.True(DataErrors.IsTransient(readError), "A consumer instance would skip the record.");
    }

    private sealed class Failing : ISchemaRegistry
    {
        public MemoryRegistry Inner { get; } = new();

        public int? Error { get; set; }

        public ValueTask<RegisteredSchema> GetAsync(
            int id, string? subject = null, CancellationToken cancellation = default) =>
            GetInnerOrThrow().GetAsync(id, subject, cancellation);

        public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
            GetInnerOrThrow().GetAsync(guid, cancellation);

        public ValueTask<RegisteredSchema> GetVersionAsync(
            string subject, int? version = null, CancellationToken cancellation = default) =>
            GetInnerOrThrow().GetVersionAsync(subject, version, cancellation);

        public ValueTask<RegisteredSchema> FindAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) =>
            GetInnerOrThrow().FindAsync(subject, schema, normalize, cancellation);

        public ValueTask<RegisteredSchema> RegisterAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) =>
            GetInnerOrThrow().RegisterAsync(subject, schema, normalize, cancellation);

        private MemoryRegistry GetInnerOrThrow()
        {
            if (Error is { } code)
            {
                throw new RegistryException(code, "The registry is not well.");
            }

            return Inner;
        }
    }
}
