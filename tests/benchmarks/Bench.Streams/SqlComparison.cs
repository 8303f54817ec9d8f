using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Client;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Bench.Streams;

/// <summary>
/// Compares the CPU time of a persistent SQL query with that of an equivalent C# topology on the same records.
/// </summary>
internal static class SqlComparison
{
    private const string Input = "load-json";
    private const string Columns = "{0,-8}{1,15:0.00}{2,15:0.00}{3,8:0.00}  {4}";
    private const int Partitions = Topics.Partitions;
    private const int Turns = 9;

    private static readonly string[] Statements =
    [
        $"CREATE STREAM orders (id STRING KEY, color STRING, size BIGINT, note STRING) WITH (KAFKA_TOPIC='{Input}', VALUE_FORMAT='JSON');",
        "CREATE STREAM filter WITH (KAFKA_TOPIC='filter-sql') AS SELECT * FROM orders WHERE color = 'RED';",
        "CREATE TABLE count WITH (KAFKA_TOPIC='count-sql') AS SELECT id, COUNT(*) AS n FROM orders WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY id;",
    ];

    /// <param name="milena">The program that runs the broker.</param>
    /// <returns>1 if the results of a query differ from those of its topology.</returns>
    public static async Task<int> RunAsync(string milena, int records)
    {
        var folder = Directory.CreateTempSubdirectory("bench-streams-");
        try
        {
            await using var broker = Broker.StartMilena(milena, folder.FullName);
            return await CompareAsync(broker.Client, records);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<int> CompareAsync(MilenaClient client, int records)
    {
        var queries = PlanQueries();
        foreach (var topic in Outputs().Prepend(Input))
        {
            await client.Admin.CreateTopicAsync(topic, Partitions);
        }

        await FillAsync(client, records);
        Console.WriteLine($"{records} records; medians of {Turns} turns");
        Console.WriteLine(Columns, "query", "CPU s by hand", "CPU s in SQL", "x CPU", "each time");
        foreach (var (name, byHand) in BuildHandWrittenTopologies())
        {
            // The first turn warms up, and gives the results that are compared.
            await MeasureAsync(client, byHand, records);
            await MeasureAsync(client, queries[name], records);
            var expected = await Topics.SummarizeAsync(client, $"{name}-hand", isTable: false);
            var found = await Topics.SummarizeAsync(client, $"{name}-sql", isTable: false);
            if (found != expected)
            {
                Console.WriteLine($"DIFFERENT: {name} has {expected} by hand, and {found} in SQL");
                return 1;
            }

            var handWrittenSeconds = new List<double>();
            var sqlSeconds = new List<double>();
            for (var turn = 0; turn < Turns; turn++)
            {
                handWrittenSeconds.Add(await MeasureAsync(client, byHand, records));
                sqlSeconds.Add(await MeasureAsync(client, queries[name], records));
            }

            var handWrittenMedian = handWrittenSeconds.Order().ElementAt(Turns / 2);
            var sqlMedian = sqlSeconds.Order().ElementAt(Turns / 2);
            Console.WriteLine(
                string.Format(
                    CultureInfo.InvariantCulture, Columns, name, handWrittenMedian, sqlMedian,
                    handWrittenMedian / sqlMedian, expected));
        }

        return 0;
    }

    private static IEnumerable<string> Outputs() =>
        BuildHandWrittenTopologies().Keys.SelectMany(name => new[] { $"{name}-hand", $"{name}-sql" });

    private static Dictionary<string, Topology> BuildHandWrittenTopologies()
    {
        var filter = new StreamsBuilder();
        filter.Stream(Input, Serdes.For<string>(), Json.Orders)
            .Filter((_, order) => order.Color == "RED")
            .To("filter-hand", values: Json.Orders);
        var count = new StreamsBuilder();
        // SQL keeps windows open for a day from their start.
        var windows = TimeWindows.Tumbling(TimeSpan.FromMinutes(1), TimeSpan.FromDays(1) - TimeSpan.FromMinutes(1));
        count.Stream(Input, Serdes.For<string>(), Json.Orders).GroupByKey().WindowedBy(windows).Count()
            .MapValues(number => new Number(number)).ToStream().To("count-hand", values: Json.Numbers);
        return new() { ["filter"] = filter.Build(), ["count"] = count.Build() };
    }

    private static Dictionary<string, Topology> PlanQueries()
    {
        var engine = new Engine(new Host(), new Dictionary<string, string>());
        foreach (var statement in Statements)
        {
            engine.Execute(engine.Parse(statement)[0]);
        }

        return engine.Queries.ToDictionary(query => query.Sink.Name.ToLowerInvariant(), query => query.Topology);
    }

    /// <returns>
    /// The seconds of processor time that this process has taken until all records were processed and committed.
    /// </returns>
    private static async Task<double> MeasureAsync(MilenaClient client, Topology topology, int records)
    {
        using var process = Process.GetCurrentProcess();
        GC.Collect();
        var before = process.TotalProcessorTime;
        var application = $"load-{Guid.NewGuid():N}";
        await using (topology.Start(
            client, application, new StreamsOptions { CommitInterval = TimeSpan.FromSeconds(1) }))
        {
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
            do
            {
                await timer.WaitForNextTickAsync();
            }
            while ((await client.Admin.ListGroupOffsetsAsync(application))
                .Where(place => place.Key.Topic == Input).Sum(place => place.Value.Offset) < records);
        }

        process.Refresh();
        return (process.TotalProcessorTime - before).TotalSeconds;
    }

    private static async Task FillAsync(MilenaClient client, int records)
    {
        var random = new Random(1);
        var start = DateTimeOffset.UtcNow.AddHours(-1);
        var note = new string('x', 60);
        for (var i = 0; i < records; i++)
        {
            await client.PostAsync(
                Input,
                $"key-{random.Next(10_000)}",
                $$"""{"COLOR":"{{(i % 5 == 0 ? "RED" : "BLUE")}}","SIZE":{{i}},"NOTE":"{{note}}"}""",
                timestamp: start.AddMilliseconds(i / 100));
        }

        await client.Producer.FlushAsync();
    }

    /// <summary>A stub host: the benchmark creates the topics and runs the queries itself.</summary>
    private sealed class Host : IStreamHost
    {
        public ISchemaRegistry? Schemas => null;

        public int? PartitionsOf(string topic) => Partitions;

        public void CreateTopic(
            string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings) =>
            throw new NotSupportedException();

        public void DeleteTopic(string topic) => throw new NotSupportedException();

        public void Start(Plan plan)
        {
        }

        public void Stop(string query) => throw new NotSupportedException();

        public void Pause(string query) => throw new NotSupportedException();

        public void Resume(Plan plan) => throw new NotSupportedException();

        public void Write(string topic, byte[]? key, byte[]? value, long timestampMs) =>
            throw new NotSupportedException();
    }
}

internal sealed record Order(
    [property: JsonPropertyName("COLOR")] string? Color,
    [property: JsonPropertyName("SIZE")] long? Size,
    [property: JsonPropertyName("NOTE")] string? Note);

internal sealed record Number([property: JsonPropertyName("N")] long N);

[JsonSerializable(typeof(Order))]
[JsonSerializable(typeof(Number))]
internal sealed partial class Json : JsonSerializerContext
{
    public static ISerde<Order> Orders => new Serde<Order>(Default.Order);

    public static ISerde<Number> Numbers => new Serde<Number>(Default.Number);

    private sealed class Serde<T>(System.Text.Json.Serialization.Metadata.JsonTypeInfo<T> type) : ISerde<T>
    {
        [ThreadStatic]
        private static Utf8JsonWriter? _writer;

        public void Write(T value, IBufferWriter<byte> destination)
        {
            var writer = _writer ??= new Utf8JsonWriter(destination);
            writer.Reset(destination);
            JsonSerializer.Serialize(writer, value, type);
        }

        public T Read(ReadOnlySpan<byte> bytes) => JsonSerializer.Deserialize(bytes, type)!;
    }
}
