using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Operations.Records;
using Milena.Operations.Records.Masking;
using Milena.Schemas;
using Milena.Schemas.Serdes;
using Milena.Testing;

namespace Milena.Operations.Tests.Records;

public sealed class MaskTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const string Avro = """
        {"type":"record","name":"Order","namespace":"shop","fields":[{"name":"name","type":"string"},
          {"name":"buyers","type":{"type":"array","items":["null",{"type":"record","name":"Buyer","fields":[{"name":"name","type":"string"TAG}]}]}}]}
        """;

    private const string AvroTag = ""","confluent:tags":["PII"]""";
    private const string Order = """{"name":"tea","buyers":[{"name":"secret"}]}""";
    private const string MaskedOrder = """{"name":"tea","buyers":[{"name":"•••"}]}""";

    private static readonly MaskRules Tagged = new(["pii"], []);

    private MilenaClient Client => milena.Broker.Client;

    [Theory]
    [InlineData("t:email", """{"a":[{"EMail":"x"}],"b":1}""", """{"a":[{"EMail":"•••"}],"b":1}""")]
    [InlineData(
        "t*:card.holder_name",
        """{"card":{"holderName":{"a":1}},"holderName":2}""",
        """{"card":{"holderName":"•••"},"holderName":2}""")]
    [InlineData("t:card.number", """{"card.number":1}""", """{"card.number":"•••"}""")]
    [InlineData("t:value.id", """{"id":1,"a":{"id":2}}""", """{"id":"•••","a":{"id":2}}""")]
    [InlineData("t:email", """{"\u0065mail":"x","email":"y"}""", """{"email":"•••","email":"•••"}""")]
    [InlineData("t:email", """{"after":"{\"email\":\"x\"}"}""", """{"after":"•••"}""")]
    [InlineData("t:email", """{"email":"x" """, "•••")]
    [InlineData("t:email", "ada,x@example.com", "•••")]
    [InlineData("t:value", """{"a":1}""", "•••")]
    [InlineData("t:key", "plain", "plain")]
    [InlineData("other:email", """{"email":"x"}""", """{"email":"x"}""")]
    public async Task A_topic_rule_masks_its_field_or_any_value_that_may_contain_it(
        string rule, string value, string shown) =>
        Assert.Equal(
            shown, (await ShowAsync(new MaskRules([], [rule]), null, Encoding.UTF8.GetBytes(value))).Value!.Text);

    [Theory]
    [InlineData("t:email", "ada", "•••", "shop")]
    [InlineData("t:key", "•••", "x", "shop")]
    [InlineData("t:headers", "ada", "•••", "•••")]
    [InlineData("t:headers.source", "ada", "x", "•••")]
    public async Task Keys_and_headers_are_masked_too(string rule, string key, string email, string source)
    {
        var record = await ShowAsync(new MaskRules([], [rule]), null, "{}"u8.ToArray());
        Assert.Equal((key, email, source), (record.Key!.Text, record.Headers[0].Value, record.Headers[1].Value));
    }

    [Theory]
    [InlineData("email")]
    [InlineData("orders:")]
    [InlineData("orders:items[*].price")]
    [InlineData("orders:$.email")]
    [InlineData("orders:email;users:name")]
    public void A_rule_that_would_match_nothing_is_refused(string rule) =>
        Assert.Throws<FormatException>(() => new MaskRules([], [rule]));

    [Theory]
    [InlineData(SchemaFormat.Avro, Avro, AvroTag, null)]
    [InlineData(SchemaFormat.Avro, Avro, "", "shop.Buyer.*")]
    [InlineData(SchemaFormat.Protobuf, """
        syntax = "proto3"; import "confluent/meta.proto";
        message Order { string name = 1; repeated Buyer buyers = 2; } message Buyer { string name = 1 TAG; }
        """, """[(confluent.field_meta).tags = "PII"]""", null)]
    [InlineData(SchemaFormat.Json, """
        {"properties":{"name":{"type":"string"},"buyers":{"items":{"oneOf":[{"type":"null"},{"$ref":"#/definitions/Buyer"}]}}},
         "definitions":{"Buyer":{"type":"object","properties":{"name":{"type":"string"TAG}}}}}
        """, AvroTag, null)]
    [InlineData(SchemaFormat.Json, """{"type":"object"}""", "", "$.buyers[*].name")]
    public async Task A_tag_masks_its_field_in_every_format_that_is_chosen(
        SchemaFormat format, string schema, string tag, string? path)
    {
        using var registry = Connect(new Registry(format, schema.Replace("TAG", tag, StringComparison.Ordinal), path));
        var registered = await registry.GetAsync(7);
        var bytes = RecordWriter.Encode(Order, RecordWriter.FormatOf(registered), registered, isShown: true);
        foreach (var chosen in Enum.GetValues<PartFormat>())
        {
            Assert.Equal(MaskedOrder, (await ShowAsync(Tagged, registry, bytes, chosen)).Value!.Text);
        }

        Assert.Equal(Order, (await ShowAsync(new MaskRules(["OTHER"], []), registry, bytes)).Value!.Text);
        Assert.Equal(
            PartFormat.Hex,
            (await ShowAsync(new MaskRules(["OTHER"], []), registry, bytes, PartFormat.Hex)).Value!.Format);
    }

    [Fact]
    public async Task A_tagged_map_of_Protobuf_is_masked_with_its_keys()
    {
        var registry = new OneSchema(SchemaFormat.Protobuf, """
            syntax = "proto3"; import "confluent/meta.proto";
            message Order { map<string, string> phone_numbers = 1 [(confluent.field_meta).tags = "PII"]; }
            """);
        var bytes = RecordWriter.Encode("""{"phoneNumbers":{"ada":"1"}}""", PartFormat.Protobuf, registry.Schema);
        Assert.Equal("""{"phoneNumbers":"•••"}""", (await ShowAsync(Tagged, registry, bytes)).Value!.Text);
    }

    [Fact]
    public async Task A_tag_of_the_newest_version_masks_records_of_older_versions_and_without_a_schema()
    {
        using var registry = Connect(
            new Registry(SchemaFormat.Avro, Avro.Replace("TAG", "", StringComparison.Ordinal), null)
            {
                Newest = Avro.Replace("TAG", AvroTag, StringComparison.Ordinal),
            });
        var bytes = RecordWriter.Encode(Order, PartFormat.Avro, await registry.GetAsync(7), isShown: true);
        Assert.Equal(MaskedOrder, (await ShowAsync(Tagged, registry, bytes)).Value!.Text);
        Assert.Equal(MaskedOrder, (await ShowAsync(Tagged, registry, Encoding.UTF8.GetBytes(Order))).Value!.Text);
    }

    [Fact]
    public async Task Data_whose_tags_cannot_be_known_is_masked_whole_and_not_quoted()
    {
        using var unreachableRegistry = new SchemaRegistryClient(
            $"http://127.0.0.1:{Support.FreePorts.One()}", new SchemaRegistryOptions { Retries = 0 });
        var registry = new OneSchema(SchemaFormat.Json, """{"type":"object","additionalProperties":false}""");
        var data = """{"secret":1}"""u8.ToArray();
        foreach (var (asked, bytes) in new (ISchemaRegistry?, byte[])[]
            {
                (unreachableRegistry, data),
                (null, data),
                (registry, [0, 0, 0, 0, 8, .. data]),
                (registry, [0, 0, 0, 0, 7, .. data]),
            })
        {
            var value = (await ShowAsync(Tagged, asked, bytes, PartFormat.Text)).Value!;
            Assert.Equal("•••", value.Text);
            Assert.DoesNotContain("secret", value.Problem!, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task No_TopicReader_method_reveals_a_masked_value_or_filters_by_it()
    {
        await Client.Admin.CreateTopicAsync("people", partitions: 1);
        var reader = new TopicReader(Client, null, new MaskRules([], ["people:email", "people:key"]));
        var query = new RecordQuery("people");
        await using var tail = await reader.FollowAsync(query);
        await Client.SendAsync("people", "secret", """{"email":"secret","n":1}""");
        await Client.SendAsync("people", "secret", """{"email":"secret","n":1}""");

        ShownRecord[] shown =
        [
            (await reader.SearchAsync(query)).Records[0],
            (await reader.FindAsync(query, 0, 0))!,
            (await tail.NextAsync()).Records[0],
            await reader.StreamAsync(query with { Start = RecordStart.Oldest }, follow: false).FirstAsync(),
        ];
        Assert.All(
            shown,
            record => Assert.Equal(("•••", """{"email":"•••","n":1}"""), (record.Key!.Text, record.Value!.Text)));
        var statistics = await TopicStatistics.TakeAsync(reader, "people");
        Assert.Equal((2, null, 0), (statistics.Records, statistics.DistinctKeys, statistics.FrequentKeys.Count));

        RecordFilter[] guesses =
            [
                new(Key: "sec"),
                new(Value: "sec"),
                new(Value: "736563"),
                new(Condition: RecordCondition.Parse("email like 's%' or length(key) = 6")),
            ];
        foreach (var filter in guesses)
        {
            Assert.Empty(
                (await reader.SearchAsync(query with { Filter = filter, ValueFormat = PartFormat.Hex })).Records);
        }
    }

    private static SchemaRegistryClient Connect(Registry registry) =>
        new("http://127.0.0.1", new SchemaRegistryOptions { Handler = registry });

    private static async Task<ShownRecord> ShowAsync(
        MaskRules rules, ISchemaRegistry? registry, byte[] value, PartFormat format = default) =>
        await new RecordDecoder(registry, rules).DecodeAsync(
            new RawRecord(new ConsumedRecord<byte[], byte[]>(
                "t", 0, 0, default, "ada"u8.ToArray(), value,
                [new("email", "x"u8.ToArray()), new("source", "shop"u8.ToArray())])),
            PartFormat.Automatic,
            format,
            default);

    /// <summary>A fake schema registry that serves one schema, with id 7.</summary>
    /// <param name="path">The fields that the schema's metadata tags with PII; null for none.</param>
    private sealed class Registry(SchemaFormat format, string text, string? path) : HttpMessageHandler
    {
        /// <summary>The newest schema of the subject t-value; null if there is no such subject.</summary>
        public string? Newest { get; init; }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var schema = request.RequestUri!.AbsolutePath switch
            {
                "/schemas/ids/7" => text,
                "/subjects/t-value/versions/latest" => Newest,
                _ => null,
            };
            var metadata = path is null ? null : new { tags = new Dictionary<string, string[]> { [path] = ["PII"] } };
            object body = schema is null
                ? new { error_code = 40401, message = "Subject not found." }
                : new { id = 7, schema, schemaType = $"{format}".ToUpperInvariant(), metadata };
            return Task.FromResult(new HttpResponseMessage(
                schema is null ? System.Net.HttpStatusCode.NotFound : System.Net.HttpStatusCode.OK)
            {
                Content = new StringContent(JsonSerializer.Serialize(body), Encoding.UTF8, "application/json"),
            });
        }
    }
}
