using System.Text;
using Milena.Client;
using Milena.Data.Integration.Tests.RoundTrips.Judges;
using Milena.Data.Integration.Tests.RoundTrips.Ways;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Operations.Records;
using Milena.Schemas;
using Milena.Schemas.Serdes;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Data.Integration.Tests.RoundTrips;

/// <summary>One node with a schema registry, the REST proxy and SQL, plus every <see cref="Way"/> under test.</summary>
public sealed class TestNode : IAsyncLifetime
{
    private const string AnyPort = "127.0.0.1:0";

    private InProcessCluster _cluster = null!;
    private int _topics;

    internal MilenaNode Running => _cluster[1];

    internal string BootstrapServers => _cluster.BootstrapServers;

    internal HttpClient Http { get; } = new() { Timeout = Wait.Timeout };

    internal MilenaClient Client { get; private set; } = null!;

    internal SchemaRegistryClient Registry { get; private set; } = null!;

    internal string Folder { get; } = Directory.CreateTempSubdirectory("milena-values-").FullName;

    /// <summary>
    /// The APIs under test, in the order in which they write. SQL comes first, because it registers its schema only if
    /// the topic has none. The command line comes next, because it writes with the latest schema.
    /// </summary>
    internal IReadOnlyList<Way> Ways { get; private set; } = [];

    public async Task InitializeAsync()
    {
        _cluster = await InProcessCluster.StartedAsync(
            [new SchemasModule(), new RegistryModule(), new RestModule(), new SqlModule()],
            1, "--registry-listen", AnyPort, "--rest-listen", AnyPort, "--sql-listen", AnyPort,
            "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}");
        Client = Running.CreateClient();
        Registry = new SchemaRegistryClient($"{Running.AddressOf(RegistryModule.Port)}");
        // Turn compatibility checks off, because each API registers its own schema under the topic's subject.
        using var none = new StringContent("""{"compatibility":"NONE"}""", Encoding.UTF8, "application/json");
        (await Http.PutAsync(new Uri(Running.AddressOf(RegistryModule.Port)!, "config"), none))
            .EnsureSuccessStatusCode();
        Ways =
        [
            new SqlRows(this), new SqlLiterals(this), new SqlPrint(this), new CommandLine(this),
            new Judges.ApacheAvro(this), new GoogleProtobuf(this), new PlainTexts(this),
            new ConfluentSerializers(this), new KafkaJsonConverter(this),
            new Converters(this), new Serializers(this), new Rest(this), new Ways.WebConsole(this),
            new SourceFiles(this, "json"), new SourceFiles(this, "csv"),
            new S3Objects(this, "Avro"), new S3Objects(this, "Json"), new S3Objects(this, "Parquet"),
            .. LooseJson.All(this),
        ];
    }

    public async Task DisposeAsync()
    {
        foreach (var way in Ways.OfType<IDisposable>())
        {
            way.Dispose();
        }

        Http.Dispose();
        Registry.Dispose();
        await Client.DisposeAsync();
        await _cluster.DisposeAsync();
        Directory.Delete(Folder, recursive: true);
    }

    internal async Task<Cell> CreateAsync(Shape shape, Format format)
    {
        var cell = new Cell(shape, format, $"CELL{Interlocked.Increment(ref _topics)}");
        await Client.Admin.CreateTopicAsync(cell.Topic, partitions: 1);
        return cell;
    }

    /// <summary>Registers the cell's own schema, where the format has schemas.</summary>
    internal async Task<RegisteredSchema?> RegisterSchemaAsync(Cell cell) =>
        cell.HasSchema ? await Registry.RegisterAsync($"{cell.Topic}-value", cell.Definition) : null;

    /// <summary>Prefixes the data with the wire format header, if the cell's format has a schema.</summary>
    internal async Task<byte[]> AddSchemaPrefixAsync(Cell cell, byte[] data)
    {
        if (await RegisterSchemaAsync(cell) is not { } schema)
        {
            return data;
        }

        var schemaId = Confluent.Kafka.Serializers.Int32.Serialize(schema.Id, default);
        var messageIndexes = new byte[cell.Format == Format.Protobuf ? 1 : 0];
        return [0, .. schemaId, .. messageIndexes, .. data];
    }

    internal async Task<List<ShownRecord>> ReadAllRecordsAsync(Cell cell, PartFormat format) =>
        await new TopicReader(Client, Registry)
            .StreamAsync(
                new RecordQuery(cell.Topic)
                {
                    Start = RecordStart.Oldest,
                    ValueFormat = format,
                    MaxRecords = int.MaxValue,
                },
                false)
            .ToListAsync();

    internal async Task<string> PostAsync(Uri server, string path, string body)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using var response = await Http.PostAsync(new Uri(server, path), content);
        return await response.Content.ReadAsStringAsync();
    }
}
