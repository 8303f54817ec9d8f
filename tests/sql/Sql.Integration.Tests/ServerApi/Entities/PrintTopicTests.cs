using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Milena.Schemas;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Entities;
using Milena.Sql.Types;

namespace Milena.Sql.Integration.Tests.ServerApi.Entities;

public sealed class PrintTopicTests
{
    private static readonly DateTimeOffset Time = DateTimeOffset.FromUnixTimeMilliseconds(1588344313111);

    [Fact]
    public async Task Prints_time_key_value_and_partition() => Assert.Equal(
        [
            "Key format: KAFKA_INT or KAFKA_STRING",
            "Value format: JSON or KAFKA_STRING",
            """rowtime: 2020/05/01 14:45:13.111 Z, key: 7, value: {"a": 12}, partition: 2"""
        ],
        await PrintAsync([[new(2, Time, [0, 0, 0, 7], Utf8("""{"a": 12}"""))]]));

    [Fact]
    public async Task Reprints_the_possible_formats_when_a_record_rules_one_out()
    {
        Assert.Equal(
            [
                "Key format: unknown (no data yet)",
                "Value format: JSON or KAFKA_STRING",
                "rowtime: N/A, key: <null>, value: 12, partition: 0",
                "Value format: KAFKA_STRING",
                "rowtime: N/A, key: <null>, value: 13, partition: 0",
                "rowtime: N/A, key: <null>, value: twelve, partition: 0",
                "rowtime: N/A, key: <null>, value: <null>, partition: 0",
            ],
            await PrintAsync(
            [
                [Value("12")],
                [Value("13"), Value("twelve"), new(0, DateTimeOffset.FromUnixTimeMilliseconds(-1), null, null)],
            ]));
    }

    [Fact]
    public async Task Prints_the_window_bounds_of_windowed_keys()
    {
        byte[] start = ToBigEndian(1234567890123), end = ToBigEndian(1234567899999);
        Assert.Equal(
            ("HOPPING(KAFKA_STRING) or TUMBLING(KAFKA_STRING)", "[red@1234567890123/-]"),
            await PrintKeyAsync([.. "red"u8, .. start]));
        Assert.Equal(
            ("SESSION(KAFKA_STRING)", "[red@1234567890123/1234567899999]"),
            await PrintKeyAsync([.. "red"u8, .. end, .. start]));
        Assert.Equal(("KAFKA_STRING", "a key of many letters"), await PrintKeyAsync(Utf8("a key of many letters")));
    }

    [Fact]
    public async Task Escapes_bytes_of_an_unknown_format() =>
        Assert.Equal(
            ("unknown (neither UTF-8 text nor another format that PRINT reads)", @"\xFFa\x5C"),
            await PrintKeyAsync([0xff, (byte)'a', (byte)'\\']));

    [Theory]
    [InlineData("AVRO", """{"A": 1, "B": ["x", "y"]}""")]
    [InlineData("JSON_SR", """{"A":1,"B":["x","y"]}""")]
    [InlineData("PROTOBUF", """A: 1 B: "x" B: "y" """)]
    public async Task Decodes_values_with_registered_schemas(string format, string shown)
    {
        var registry = new MemoryRegistry();
        var rows = RowFormat.Create(
            format,
            [new("A", SqlType.Integer), new("B", new ArrayType(SqlType.String))],
            isWrapped: true,
            ",",
            new SchemaLocation(registry, "t", IsKey: false, new SchemaSettings()));
        var bytes = new ArrayBufferWriter<byte>();
        rows.Write([1, new List<object?> { "x", "y" }], bytes);
        var lines = await PrintAsync([[new(0, Time, null, bytes.WrittenSpan.ToArray())]], registry: registry);
        Assert.StartsWith($"Value format: {format}", lines[1], StringComparison.Ordinal);
        Assert.Contains($"value: {shown.TrimEnd()}, partition", lines[2], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Respects_LIMIT_and_INTERVAL()
    {
        PrintedRecord[] five = [Value("0"), Value("1"), Value("2"), Value("3"), Value("4")];
        var lines = await PrintAsync(
            [five[..2], five[2..], five], new PrintTopic("t", FromBeginning: true, Interval: 2, Limit: 3));
        Assert.Equal(["0", "2", "4"], lines.Skip(2).Select(line => line.Split("value: ")[1][..1]));
        Assert.Empty(await PrintAsync([five], new PrintTopic("t", FromBeginning: true, Interval: 1, Limit: 0)));
    }

    private static PrintedRecord Value(string text) =>
        new(0, DateTimeOffset.FromUnixTimeMilliseconds(-1), null, Utf8(text));

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static byte[] ToBigEndian(long number)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        return bytes;
    }

    private static async Task<(string Format, string Key)> PrintKeyAsync(byte[] key)
    {
        var lines = await PrintAsync([[new(0, Time, key, null)]]);
        return (lines[0]["Key format: ".Length..], lines[2].Split(", key: ")[1].Split(", value: ")[0]);
    }

    private static async Task<List<string>> PrintAsync(
        IReadOnlyList<IReadOnlyList<PrintedRecord>> batches,
        PrintTopic? print = null,
        ISchemaRegistry? registry = null) =>
        await TopicPrinter.FormatLinesAsync(
            print ?? new PrintTopic("t", FromBeginning: true, Interval: 1, Limit: null),
            batches.ToAsyncEnumerable(),
            registry,
            CancellationToken.None).ToListAsync();
}
