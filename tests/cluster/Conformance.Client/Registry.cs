using System.Globalization;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Newtonsoft.Json.Linq;

/// <summary>
/// Writes and reads sample orders with Confluent's Avro and JSON Schema serializers. Protobuf is omitted, because
/// Confluent's serializer needs a generated class for each message.
/// </summary>
/// <param name="address">The bootstrap address of the cluster.</param>
/// <param name="url">The URL of the schema registry.</param>
internal sealed class Registry(string address, string url) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(170);
    private readonly CachedSchemaRegistryClient _client = new(new SchemaRegistryConfig { Url = url });

    public void Dispose() => _client.Dispose();

    public async Task WriteAsync(string prefix)
    {
        using var producer = new ProducerBuilder<Null, byte[]>(new ProducerConfig { BootstrapServers = address })
            .Build();
        foreach (var format in new[] { "avro", "json" })
        {
            var topic = $"{prefix}-{format}";
            // An order's id is also the version of its schema. Version 3 is incompatible and must be rejected.
            foreach (var (id, quantity) in new[] { (1, (int?)null), (2, 5) })
            {
                var context = new SerializationContext(MessageComponentType.Value, topic);
                await producer.ProduceAsync(
                    topic,
                    new Message<Null, byte[]>
                    {
                        Value = format == "avro"
                            ? await SerializeAvroOrderAsync(id, quantity, context)
                            : await SerializeJsonOrderAsync(id, quantity, context)
                    });
            }

            Console.WriteLine($"{topic} {await RegisterAsync($"{topic}-value", format, 3)}");
        }
    }

    public async Task ReadAsync(string[] topics)
    {
        var avro = new AvroDeserializer<GenericRecord>(_client, new AvroDeserializerConfig { UseLatestVersion = true });
        var json = new JsonDeserializer<JObject>(_client);
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(
            new ConsumerConfig { BootstrapServers = address, GroupId = "unused", EnableAutoCommit = false }).Build();
        consumer.Assign(topics.Select(topic => new TopicPartitionOffset(topic, 0, 0)));
        for (var left = 2 * topics.Length; left > 0; left--)
        {
            var record = consumer.Consume(Timeout) ?? throw new TimeoutException("no record");
            var context = new SerializationContext(MessageComponentType.Value, record.Topic);
            Func<string, object?> field;
            if (record.Topic.EndsWith("-avro", StringComparison.Ordinal))
            {
                var order = await avro.DeserializeAsync(record.Message.Value, false, context);
                field = name => order[name];
            }
            else
            {
                var order = await json.DeserializeAsync(record.Message.Value, false, context);
                field = name => order[name];
            }

            Console.WriteLine(string.Join('\t', record.Topic, field("id"), field("item"), field("quantity") ?? "-"));
        }
    }

    private static string ReadSchemaText(string format, int version) =>
        File.ReadAllText(Path.Combine(
            AppContext.BaseDirectory,
            "Conformance",
            "Programs",
            "schemas",
            $"order-{version}.{(format == "avro" ? "avsc" : format)}"));

    private Task<byte[]> SerializeAvroOrderAsync(int id, int? quantity, SerializationContext context)
    {
        var order = new GenericRecord((Avro.RecordSchema)Avro.Schema.Parse(ReadSchemaText("avro", id)));
        order.Add("id", id);
        order.Add("item", $"é {id}");
        if (quantity is not null)
        {
            order.Add("quantity", quantity);
        }

        return new AvroSerializer<GenericRecord>(_client).SerializeAsync(order, context);
    }

    private Task<byte[]> SerializeJsonOrderAsync(int id, int? quantity, SerializationContext context)
    {
        var order = new JObject { ["id"] = id, ["item"] = $"é {id}" };
        if (quantity is not null)
        {
            order["quantity"] = quantity;
        }

        return new JsonSerializer<JObject>(_client, new Schema(ReadSchemaText("json", id), SchemaType.Json))
            .SerializeAsync(order, context);
    }

    /// <returns>"registered", or the HTTP status code of the rejection.</returns>
    private async Task<string> RegisterAsync(string subject, string format, int version)
    {
        try
        {
            await _client.RegisterSchemaAsync(
                subject,
                new Schema(ReadSchemaText(format, version), format == "avro" ? SchemaType.Avro : SchemaType.Json));
            return "registered";
        }
        catch (SchemaRegistryException rejected)
        {
            return ((int)rejected.Status).ToString(CultureInfo.InvariantCulture);
        }
    }
}
