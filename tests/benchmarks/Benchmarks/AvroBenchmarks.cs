using System.Buffers;
using Avro.Specific;
using BenchmarkDotNet.Attributes;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Milena.Client;
using Milena.Schemas.Serdes;
using Milena.Support;
using Milena.Testing;

namespace Milena.Benchmarks;

/// <summary>
/// One order written and read with its schema's id: by Confluent's serializers from a class of avrogen's shape, and by
/// ours from a plain class with the same schema.
/// Both know the schema already: the registry is gone when the measurement begins.
/// </summary>
[MemoryDiagnoser]
public class AvroBenchmarks
{
    private const string Topic = "orders";

    internal const string OrderSchema = """
        {"type":"record","name":"Order","namespace":"Milena.Benchmarks","fields":[
        {"name":"Id","type":"long"},{"name":"Customer","type":"string"},{"name":"Street","type":"string"},{"name":"City","type":"string"},{"name":"Country","type":"string"},
        {"name":"Note","type":["null","string"],"default":null},{"name":"Total","type":"double"},{"name":"Count","type":"int"},{"name":"IsPaid","type":"boolean"},
        {"name":"Articles","type":{"type":"array","items":"string"}}]}
        """;

    private static readonly SerializationContext Context = new(MessageComponentType.Value, Topic, []);

    private readonly ArrayBufferWriter<byte> _buffer = new(4096);
    private readonly PlainOrder _order = new();
    private readonly Order _generated = new();
    private AvroSerializer<Order> _serializer = null!;
    private AvroDeserializer<Order> _deserializer = null!;
    private IRecordSerde<PlainOrder> _serde = null!;
    private byte[] _bytes = [];

    [GlobalSetup]
    public async Task SetUpAsync()
    {
        var address = $"127.0.0.1:{FreePorts.One()}";
        await using var broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions
            {
                Settings = new Dictionary<string, string> { ["milena.registry.listen"] = address },
            });
        var confluent = new CachedSchemaRegistryClient(new SchemaRegistryConfig { Url = $"http://{address}" });
        // Named, so that its default strategy does not look for the subject in the registry.
        _serializer = new(confluent, new AvroSerializerConfig { SubjectNameStrategy = SubjectNameStrategy.Topic });
        _deserializer = new(confluent, new AvroDeserializerConfig { SubjectNameStrategy = SubjectNameStrategy.Topic });
        _serde = (IRecordSerde<PlainOrder>)new SchemaRegistryClient($"http://{address}").Avro<PlainOrder>();
        _bytes = await _serializer.SerializeAsync(_generated, Context);
        await MilenaWrite();
        if (!_buffer.WrittenSpan.SequenceEqual(_bytes) || (await MilenaRead()).City != (await ConfluentRead()).City)
        {
            throw new InvalidOperationException("The two serializers do not write the same bytes.");
        }
    }

    [Benchmark(Baseline = true)]
    public async Task<int> ConfluentWrite() => (await _serializer.SerializeAsync(_generated, Context)).Length;

    [Benchmark]
    public async Task<int> MilenaWrite()
    {
        _buffer.ResetWrittenCount();
        var part = new RecordPart(Topic, isKey: false);
        await _serde.PrepareToWriteAsync(_order, part);
        _serde.Write(_order, _buffer, ref part);
        return _buffer.WrittenCount;
    }

    [Benchmark]
    public Task<Order> ConfluentRead() => _deserializer.DeserializeAsync(_bytes, isNull: false, Context);

    [Benchmark]
    public async Task<PlainOrder> MilenaRead()
    {
        var part = new RecordPart(Topic, isKey: false);
        await _serde.PrepareToReadAsync(_bytes, part);
        return _serde.Read(_bytes, part);
    }

    [AvroName("Milena.Benchmarks.Order")]
    public class PlainOrder
    {
        public long Id { get; set; } = 1_234_567;

        public string Customer { get; set; } = "Alice Example";

        public string Street { get; set; } = "1 Long Road";

        public string City { get; set; } = "Springfield";

        public string Country { get; set; } = "IT";

        public string? Note { get; set; }

        public double Total { get; set; } = 99.95;

        public int Count { get; set; } = 3;

        public bool IsPaid { get; set; } = true;

        public List<string> Articles { get; set; } = ["apples", "pears", "plums"];
    }
}

/// <summary>Of the shape that avrogen gives to classes: its library finds it by the name in the schema.</summary>
public sealed class Order : AvroBenchmarks.PlainOrder, ISpecificRecord
{
    private static readonly Avro.Schema OfClass = Avro.Schema.Parse(AvroBenchmarks.OrderSchema);

    Avro.Schema ISpecificRecord.Schema => OfClass;

    public object Get(int fieldPos) => fieldPos switch
    {
        0 => Id,
        1 => Customer,
        2 => Street,
        3 => City,
        4 => Country,
        5 => Note!,
        6 => Total,
        7 => Count,
        8 => IsPaid,
        _ => Articles,
    };

    public void Put(int fieldPos, object fieldValue)
    {
        switch (fieldPos)
        {
            case 0:
                Id = (long)fieldValue;
                break;
            case 1:
                Customer = (string)fieldValue;
                break;
            case 2:
                Street = (string)fieldValue;
                break;
            case 3:
                City = (string)fieldValue;
                break;
            case 4:
                Country = (string)fieldValue;
                break;
            case 5:
                Note = (string?)fieldValue;
                break;
            case 6:
                Total = (double)fieldValue;
                break;
            case 7:
                Count = (int)fieldValue;
                break;
            case 8:
                IsPaid = (bool)fieldValue;
                break;
            default:
                Articles = (List<string>)fieldValue;
                break;
        }
    }
}
