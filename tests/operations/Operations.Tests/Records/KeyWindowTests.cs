using Milena.Client;
using Milena.Operations.Records;
using Milena.Operations.Records.Masking;
using Milena.Schemas;

namespace Milena.Operations.Tests.Records;

public sealed class KeyWindowTests
{
    private const string Start = "0000018bcfe56800";
    private const string End = "0000018bcfe56be8";
    private const string Lima = "4c696d61";

    [Theory]
    [InlineData(Lima + Start, "Lima", "2023-11-14T22:13:20.000Z")]
    [InlineData(Lima + End + Start, "Lima", "2023-11-14T22:13:20.000Z/2023-11-14T22:13:21.000Z")]
    [InlineData(Lima + Start + "00000002", "Lima", "2023-11-14T22:13:20.000Z")]
    [InlineData("00000007" + Start, "7", "2023-11-14T22:13:20.000Z")]
    [InlineData(End + Start, "1700000001000", "2023-11-14T22:13:20.000Z")]
    public async Task A_window_is_split_from_its_key_and_exports_keep_all_bytes(string hex, string key, string window)
    {
        var record = await DecodeAsync(hex);
        Assert.Contains(
            $"\"key\":\"{hex}\",\"windowKey\":\"{key}\",\"window\":\"{window}\"", RecordExport.JsonLine(record));
        Assert.Contains($"\"{hex}\"", RecordExport.CsvLines([record]).Last());
    }

    [Theory]
    [InlineData(Start, PartFormat.Automatic)]
    [InlineData("ff00ff" + Start, PartFormat.Automatic)]
    [InlineData(Lima + "7fffffffffffffff", PartFormat.Automatic)]
    [InlineData(Lima + Start, PartFormat.Hex)]
    public async Task Other_keys_and_chosen_formats_have_no_window(string hex, PartFormat format) =>
        Assert.Null((await DecodeAsync(hex, format)).Key!.Window);

    [Theory]
    [InlineData(SchemaFormat.Avro, """{"type":"record","name":"K","fields":[{"name":"city","type":"string"}]}""")]
    [InlineData(SchemaFormat.Protobuf, """syntax = "proto3"; message K { string city = 1; }""")]
    [InlineData(SchemaFormat.Json, """{"type":"object"}""")]
    public async Task A_key_with_a_schema_is_read_and_masked_by_it(SchemaFormat format, string schema)
    {
        const string json = """{"city":"Lima"}""";
        var registry = new OneSchema(format, schema);
        var hex = Convert.ToHexString(
            RecordWriter.Encode(json, RecordWriter.FormatOf(registry.Schema), registry.Schema)!)
            + Start;
        var key = (await DecodeAsync(hex, registry: registry)).Key!;
        Assert.Equal(json, key.Text);
        Assert.NotNull(key.Window);
        var masked = await DecodeAsync(hex, registry: registry, masks: new([], ["counts-changelog:city"]));
        Assert.DoesNotMatch($"Lima|{Lima}", RecordExport.JsonLine(masked) + RecordExport.CsvLines([masked]).Last());
    }

    [Fact]
    public async Task A_key_that_is_masked_whole_hides_its_window()
    {
        var key = (await DecodeAsync(Lima + Start, masks: new([], ["counts-changelog:key"]))).Key!;
        Assert.Equal(MaskRules.Sign, key.Text);
        Assert.Null(key.Window);
        Assert.Null(key.Hex);
    }

    private static async Task<ShownRecord> DecodeAsync(
        string hex, PartFormat format = default, ISchemaRegistry? registry = null, MaskRules? masks = null)
    {
        var record =
            new ConsumedRecord<byte[], byte[]>("counts-changelog", 0, 0, default, Convert.FromHexString(hex), null, []);
        return await new RecordDecoder(registry, masks, readsWindows: true)
            .DecodeAsync(new RawRecord(record), format, PartFormat.Automatic, default);
    }
}
