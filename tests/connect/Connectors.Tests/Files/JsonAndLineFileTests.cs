using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public class JsonAndLineFileTests
{
    [Theory]
    [InlineData("""[{"id": 1, "tags": ["a"]}, {"id": 2.5, "at": {"x": true}}]""")]
    [InlineData("""{"id": 1, "tags": ["a"]} {"id": 2.5, "at": {"x": true}}""")]
    [InlineData("""
        {"id": 1, "tags": ["a"]}
        {"id": 2.5, "at": {"x": true}}

        """)]
    public async Task Objects_have_one_schema_however_they_are_strung_together(string text)
    {
        await using var source =
            await FolderSource.Of<SpoolDirJsonSourceConnector>(("schema.generation.key.fields", "id")).StartAsync();
        source.Write("a.json", text);

        var records = await source.ReadAsync(2);

        Assert.Equal(["id=1 tags=[a]", "id=2.5 at=x=True"], Rows.Of(records));
        Assert.Equal("id:float64 tags:array at:at", Rows.TypesOf(records[0]));
        Assert.Equal("id=2.5", Rows.Of(records[1].Key));
    }

    [Theory]
    [InlineData("[12345678901234567890, 1]", "string", "12345678901234567890 1")]
    [InlineData("[9007199254740993, 0.5]", "string", "9007199254740993 0.5")]
    [InlineData("[9007199254740993, 1]", "int64", "9007199254740993 1")]
    [InlineData("[0.12345678901234567890, 1]", "string", "0.12345678901234567890 1")]
    [InlineData("[1.2345678901234566e-07, 1]", "float64", "1.2345678901234566E-07 1")]
    public async Task Numbers_keep_all_of_their_digits(string numbers, string type, string expected)
    {
        await using var source = await FolderSource.Of<SpoolDirJsonSourceConnector>().StartAsync();
        source.Write(
            "a.json", string.Join('\n', numbers.Trim('[', ']').Split(", ").Select(number => $"{{\"n\": {number}}}")));

        var records = await source.ReadAsync(2);

        Assert.Equal($"n:{type}", Rows.TypesOf(records[0]));
        Assert.Equal(expected.Split(' ').Select(number => $"n={number}"), Rows.Of(records));
    }

    [Fact]
    public async Task Numbers_without_a_schema_keep_their_digits_too()
    {
        await using var source = await FolderSource.Of<SpoolDirSchemaLessJsonSourceConnector>(
            ("value.converter", "org.apache.kafka.connect.json.JsonConverter")).StartAsync();
        source.Write("a.json", """{"id": 12345678901234567890}""");

        Assert.Equal(["{id=12345678901234567890}"], Rows.Of(await source.ReadAsync(1)));
    }

    [Theory]
    [InlineData("org.apache.kafka.connect.storage.StringConverter", """{"id":1,"name":"Åse"}""")]
    [InlineData("org.apache.kafka.connect.json.JsonConverter", "{id=1, name=Åse}")]
    public async Task Values_without_a_schema_are_what_the_converter_takes(string converter, string expected)
    {
        await using var source =
            await FolderSource.Of<SpoolDirSchemaLessJsonSourceConnector>(("value.converter", converter)).StartAsync();
        source.Write("a.jsonl", "{\"id\": 1,\n \"name\": \"Åse\"}\n", Encoding.Unicode);

        Assert.Equal([expected], Rows.Of(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task A_line_that_is_no_json_is_left_out_and_the_others_are_read()
    {
        await using var source =
            await FolderSource.Of<SpoolDirJsonSourceConnector>(("errors.tolerance", "all")).StartAsync();
        source.Write("a.jsonl", "{\"id\":1}\n{\"id\":\n{\"id\":3}\n{\"id\":4}\n5\n{\"id\":6");

        var records = await source.ReadAsync(3);

        Assert.Equal(["id=1", "id=3", "id=4"], Rows.Of(records));
        Assert.StartsWith(
            "3 bad records are left out. The first: a.jsonl, line 2: ",
            source.Reported["a.jsonl"],
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nothing_is_sent_of_an_array_that_does_not_end()
    {
        await using var source = await FolderSource.Of<SpoolDirSchemaLessJsonSourceConnector>().StartAsync();
        source.Write("a.json", "[{\"id\":1},\n{\"id\":2}");

        Assert.Empty(await source.ReadAsync(0));
        Assert.Equal(["a.json"], source.Files("error"));
    }

    [Fact]
    public async Task Values_that_are_longer_than_a_buffer_are_read_whole()
    {
        await using var source = await FolderSource.Of<SpoolDirJsonSourceConnector>().StartAsync();
        var names = Enumerable.Range(1, 20).Select(number => new string('x', number * 20_000)).ToList();
        source.Write("a.json", $"[{string.Join(",\n", names.Select(name => $"{{\"name\": \"{name}\"}}"))}]");

        Assert.Equal(names.Select(name => $"name={name}"), Rows.Of(await source.ReadAsync(20)));
    }

    [Fact]
    public async Task Lines_come_without_their_ends_also_the_last_one()
    {
        await using var source = await FolderSource.Of<SpoolDirLineDelimitedSourceConnector>().StartAsync();
        source.Write("log", "\uFEFFa\r\n\nc\nd");

        var records = await source.ReadAsync(4);

        Assert.Equal(["a", "", "c", "d"], Rows.Of(records));
        Assert.Equal([1L, 2L, 3L, 4L], records.Select(record => record.SourceOffset["offset"]));
    }

    [Fact]
    public async Task A_line_that_is_too_long_is_reported_and_the_others_are_read()
    {
        await using var source =
            await FolderSource.Of<SpoolDirLineDelimitedSourceConnector>(("errors.tolerance", "all")).StartAsync();
        source.Write("log", $"a\n{new string('b', 100 << 20)}\nc\n");

        Assert.Equal(["a", "c"], Rows.Of(await source.ReadAsync(2)));
        Assert.Contains(
            "log, line 2: it is longer than 67108864 bytes", source.Reported["log"], StringComparison.Ordinal);
    }

    [Fact]
    public void The_smallest_long_as_a_timestamp_is_bad_data()
    {
        var data = new JsonData(new DateNotations([], "UTC"));
        var json = JsonElement.Parse("-9223372036854775808");

        Assert.Throws<DataException>(() => data.Read(LogicalTypes.TimestampSchema, json, "'at'"));
    }

    [Fact]
    public async Task Whole_files_are_records_and_packed_ones_are_unpacked()
    {
        await using var source =
            await FolderSource.Of<SpoolDirBinaryFileSourceConnector>(("timestamp.mode", "FILE_TIME")).StartAsync();
        using var packed = new MemoryStream();
        await using (var packer = new GZipStream(packed, CompressionMode.Compress, leaveOpen: true))
        {
            packer.Write([1, 2, 3]);
        }

        var written = File.GetLastWriteTimeUtc(source.Write("a.bin", [0, 255]));
        source.Write("b.bin.gz", packed.ToArray());

        var records = await source.ReadAsync(2);

        Assert.Equal([0, 255], Assert.IsType<byte[]>(records[0].Value));
        Assert.Equal([1, 2, 3], Assert.IsType<byte[]>(records[1].Value));
        Assert.Equal(written, records[0].Timestamp!.Value.UtcDateTime, TimeSpan.FromMilliseconds(1));
    }
}
