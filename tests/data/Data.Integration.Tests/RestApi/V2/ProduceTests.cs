using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V2;

public sealed class ProduceTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const string User = """{"type":"record","name":"User","fields":[{"name":"name","type":"string"}]}""";

    [Fact]
    public async Task Each_record_is_acknowledged_with_its_offset()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync(partitions: 2);
        var response = await rest.PostAsync(
            $"/topics/{topic}",
            RestV2.Parse(
                """{"records":[{"value":"S2Fma2E=","partition":1},{"key":"aw==","value":null,"partition":1}]}"""),
            RestV2.Binary);
        Assert.Equal(RestV2.Plain, response.MediaType);
        Assert.Equal(
            """{"offsets":[{"partition":1,"offset":0,"error_code":null,"error":null},{"partition":1,"offset":1,"error_code":null,"error":null}],"key_schema_id":null,"value_schema_id":null}""",
            response.Text);
        var records = await ReadAsync(topic, 2);
        Assert.Equal((null, "Kafka"), (records[0].Key, Encoding.UTF8.GetString(records[0].Value!)));
        Assert.Equal(("k", null), (Encoding.UTF8.GetString(records[1].Key!), records[1].Value));
    }

    [Fact]
    public async Task Records_go_to_the_partition_in_the_path()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync(partitions: 3);
        var response = await rest.PostAsync(
            $"/topics/{topic}/partitions/2", RestV2.Parse("""{"records":[{"value":{"a":1}}]}"""), RestV2.Json);
        Assert.Equal(2, (int)response.Expect(200)["offsets"]![0]!["partition"]!);
        (await rest.PostAsync(
            $"/topics/{topic}/partitions/3",
            RestV2.Parse("""{"records":[{"value":{"a":1}}]}"""),
            RestV2.Json)).AssertError(40402);
    }

    [Fact]
    public async Task A_failed_record_gets_its_own_error_and_the_others_are_written()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var large = new JsonObject { ["value"] = new string('x', 2_000_000) };
        var body = new JsonObject
        {
            ["records"] = new JsonArray(
                new JsonObject { ["value"] = 1 },
                large,
                new JsonObject { ["value"] = 2, ["partition"] = 7 },
                new JsonObject { ["value"] = 3 })
        };
        var offsets = (await rest.PostAsync($"/topics/{topic}", body, RestV2.Json)).Expect(200)["offsets"]!.AsArray();
        Assert.Equal([0, null, null, 1], offsets.Select(offset => (long?)offset!["offset"]));
        Assert.Equal([null, 50002, 40402, null], offsets.Select(offset => (int?)offset!["error_code"]));
        // The error states the size of the oversized record.
        Assert.Contains("2000026", (string)offsets[1]!["error"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Avro_is_written_with_its_schema_or_its_id()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var body = new JsonObject
        {
            ["value_schema"] = User,
            ["records"] = RestV2.Parse("""[{"value":{"name":"Ann"}}]"""),
        };
        var first = (await rest.PostAsync($"/topics/{topic}", body, RestV2.Avro)).Expect(200);
        Assert.Equal((1, null), ((int)first["value_schema_id"]!, first["key_schema_id"]));
        (await rest.PostAsync(
            $"/topics/{topic}",
            RestV2.Parse("""{"value_schema_id":1,"records":[{"value":{"name":"Bob"}}]}"""),
            RestV2.Avro))
            .Expect(200);
        Assert.Equal(
            ["\0\0\0\0\u0001\u0006Ann", "\0\0\0\0\u0001\u0006Bob"],
            (await ReadAsync(topic, 2)).Select(record => Encoding.UTF8.GetString(record.Value!)));
    }

    [Theory]
    [InlineData("""{"records":[{"value":{"name":"Ann"}}]}""", RestV2.Avro, 42202, "value_schema")]
    [InlineData("""{"records":[{"key":1}]}""", RestV2.Avro, 42201, "key_schema")]
    [InlineData("""{"value_schema":"{","records":[{"value":1}]}""", RestV2.Avro, 42205, "Invalid schema")]
    [InlineData("""{"value_schema_id":77,"records":[{"value":1}]}""", RestV2.Avro, 42207, "Schema 77 not found")]
    [InlineData(
        """{"value_schema":"\"int\"","records":[{"value":1},{"value":"one"}]}""", RestV2.Avro, 400, "records[1]")]
    [InlineData("""{"records":[{"value":"S2Fma2E="},{"value":"*"}]}""", RestV2.Binary, 400, "records[1]")]
    [InlineData("""{"records":[{"vaule":1}]}""", RestV2.Json, 422, "no field 'vaule'")]
    [InlineData("""{"record":[]}""", RestV2.Json, 422, "no field 'record'")]
    [InlineData("""{"records":[]}""", RestV2.Json, 422, "records")]
    [InlineData("""{"records":[{"value":1,"partition":-1}]}""", RestV2.Json, 422, "partition")]
    [InlineData("""{"records":[{"value":1}""", RestV2.Json, 400, "cannot be read")]
    [InlineData("""[]""", RestV2.Json, 422, "records")]
    [InlineData("""{"records":[{"value":1}]}""", RestV2.Plain, 415, RestV2.Json)]
    [InlineData("""{"records":[{"value":1}]}""", "application/json", 415, RestV2.Json)]
    [InlineData("""{"records":[{"value":1}]}""", "application/x-www-form-urlencoded", 415, "Content-Type")]
    public async Task An_invalid_request_writes_nothing(string body, string type, int code, string reason)
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        Assert.Contains(
            reason,
            (await rest.SendAsync(HttpMethod.Post, $"/topics/{topic}", body, type)).AssertError(code),
            StringComparison.Ordinal);
        Assert.Equal(0, (int)(await rest.GetAsync($"/topics/{topic}/partitions/0/offsets")).Expect(200)["end_offset"]!);
    }

    [Fact]
    public async Task A_topic_is_created_by_its_first_record()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = RestV2.NewName("new");
        await rest.SendAsync(topic, "1");
        (await rest.GetAsync($"/topics/{topic}")).Expect(200);
        (await rest.PostAsync("/topics/no%20name", RestV2.Parse("""{"records":[{"value":1}]}"""), RestV2.Json))
            .AssertError(40401);
    }

    [Fact]
    public async Task Equal_json_keys_go_to_the_same_partition_regardless_of_formatting()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync(partitions: 50);
        var response = await rest.SendAsync(
            HttpMethod.Post,
            $"/topics/{topic}",
            """{"records":[{"key":{"id":"é"}},{"key":{ "id" : "\u00e9" }}]}""",
            RestV2.Json);
        Assert.Single(response.Expect(200)["offsets"]!.AsArray().Select(node => (int)node!["partition"]!).Distinct());
    }

    private async Task<List<ConsumedRecord<byte[], byte[]>>> ReadAsync(string topic, int count)
    {
        await using var consumer = milena.Broker.Client.CreateConsumer<byte[], byte[]>([topic], group: null);
        var records = new List<ConsumedRecord<byte[], byte[]>>();
        while (records.Count < count)
        {
            records.Add(await consumer.NextAsync());
        }

        return records;
    }
}
