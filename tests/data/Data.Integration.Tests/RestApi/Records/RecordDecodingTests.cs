using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Http;
using Milena.RestProxy.Records;
using Milena.Schemas;

namespace Milena.Data.Integration.Tests.RestApi.Records;

public sealed class RecordDecodingTests
{
    private readonly MemoryRegistry _registry = new();
    private readonly RecordCodecs _codecs;

    public RecordDecodingTests() => _codecs = new RecordCodecs(_registry);

    [Theory]
    [InlineData(EmbeddedFormat.Binary, "Kafka", "\"S2Fma2E=\"")]
    [InlineData(EmbeddedFormat.Json, """{"a":"é", "b":1.50}""", """{"a":"é", "b":1.50}""")]
    [InlineData(EmbeddedFormat.String, "é\"", """
        "é\""
        """)]
    [InlineData(EmbeddedFormat.Json, "\uFEFF[1]\0\0", "[1]")]
    [InlineData(EmbeddedFormat.Avro, null, "null")]
    [InlineData(EmbeddedFormat.Json, null, "null")]
    internal async Task Bytes_become_json(EmbeddedFormat format, string? data, string expected) =>
        Assert.Equal(expected, await ReadAsync(format, data is null ? null : Encoding.UTF8.GetBytes(data)));

    [Theory]
    [InlineData("d5f8eacd-01dc")]
    [InlineData("")]
    [InlineData("{\"a\":1} 2")]
    [InlineData("\"\xFF\"")]
    public async Task Invalid_json_is_rejected(string latin) =>
        Assert.Equal(
            40801,
            (await Assert.ThrowsAsync<RejectedException>(
                () => ReadAsync(EmbeddedFormat.Json, Encoding.Latin1.GetBytes(latin)))).ErrorCode);

    [Fact]
    public async Task The_schema_id_is_read_from_the_data_prefix_or_a_header()
    {
        await _registry.RegisterAsync("a", new SchemaDefinition(SchemaFormat.Avro, "\"long\""));
        await _registry.RegisterAsync("b", new SchemaDefinition(SchemaFormat.Avro, "\"string\""));
        // The wire format is a zero byte, the 4-byte schema ID and the Avro data.
        Assert.Equal("-1", await ReadAsync(EmbeddedFormat.Avro, [0, 0, 0, 0, 1, 1]));
        Assert.Equal("\"a\"", await ReadAsync(EmbeddedFormat.Avro, [0, 0, 0, 0, 2, 2, (byte)'a']));
        Assert.Equal(
            "-1",
            await ReadAsync(
                EmbeddedFormat.Avro,
                [1],
                KeyValuePair.Create<string, byte[]?>(SchemaFrame.ValueHeader, [0, 0, 0, 0, 1])));
    }

    [Theory]
    [InlineData(new byte[] { 1, 2, 3 }, "without a schema registry")]
    [InlineData(new byte[] { 0, 0, 0, 0, 9, 1 }, "Schema 9 not found")]
    [InlineData(new byte[] { 0, 0, 0, 0, 1 }, "")]
    public async Task Unframed_or_truncated_data_and_unknown_schema_ids_are_rejected(byte[] data, string reason)
    {
        await _registry.RegisterAsync("a", new SchemaDefinition(SchemaFormat.Avro, "\"long\""));
        var error = await Assert.ThrowsAsync<RejectedException>(() => ReadAsync(EmbeddedFormat.Avro, data));
        Assert.Equal(40801, error.ErrorCode);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    private async Task<string> ReadAsync(
        EmbeddedFormat format, byte[]? data, params KeyValuePair<string, byte[]?>[] headers)
    {
        var bytes = new ArrayBufferWriter<byte>();
        await using var json =
            new Utf8JsonWriter(bytes, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        await _codecs.WriteJsonAsync(json, format, KeyOrValue.Value, data, headers);
        await json.FlushAsync();
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }
}
