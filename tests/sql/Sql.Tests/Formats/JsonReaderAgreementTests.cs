using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Testing;
using Milena.Sql.Tests.Columns;
using Milena.Sql.Tests.PullQueries;
using Milena.Sql.Tests.Views;
using Milena.Sql.Types;
using Milena.Sql.Views;
using Milena.Streams;
using Milena.Support;

namespace Milena.Sql.Tests.Formats;

/// <summary>A JSON record has the meaning that <see cref="JsonRowParser"/> gives it, whatever reads it.</summary>
public sealed class JsonReaderAgreementTests
{
    private const string Unreadable = "unreadable";

    private static readonly byte[][] InvalidUtf8 = [[0xFF], [0xC3], [0xC0, 0xAF], [0xED, 0xA0, 0x80], [0xF0, 0x9F]];

    private readonly Engine _engine = CreateEngine();

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 3, nightly: 100)];

    private Source Source => _engine.Catalog.Sources.Values.Single();

    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_scanner_accepts_only_what_the_parser_reads_alike(int seed)
    {
        var random = new Random(seed);
        var parser = new JsonRowParser(Source.Values, SqlJsonCodec.Read);
        var scanned = 0;
        foreach (var records in GenerateRecords(random, count: 2000).Chunk(100))
        {
            var needed = ChooseColumns(random);
            var names = needed.Select(column => Source.Values[column].Name).ToHashSet();
            var reader = new JsonRowReader(new JsonRowParser(Source.Values, SqlJsonCodec.Read, names.Contains));
            foreach (var json in records)
            {
                var expected = Describe(() => parser.ParseRow(json), needed);
                Assert.Equal(expected, Describe(() => reader.Parser.ParseRow(json), needed));
                if (reader.TryScan(json) is { } row)
                {
                    Assert.Equal(expected, Describe(() => row, needed));
                    scanned++;
                }
            }
        }

        Assert.InRange(scanned, 400, 2000);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Pull_queries_scans_and_views_return_the_rows_of_the_parser(int seed)
    {
        var random = new Random(seed);
        var records = GenerateRecords(random, count: 400);
        var parser = new JsonRowParser(Source.Values, SqlJsonCodec.Read);
        foreach (var needed in new[] { [.. Enumerable.Range(0, Source.Values.Count)], ChooseColumns(random) })
        {
            var expected = records.Select(json => Describe(() => parser.ParseRow(json), needed));
            await AssertAllQueriesReturnAsync([.. expected.Where(row => row != Unreadable)], records, needed);
        }
    }

    [Fact]
    public async Task A_payload_is_read_after_a_record_with_the_same_field_names_and_no_schema()
    {
        var withoutSchema = """{"schema":null,"payload":null}"""u8.ToArray();
        var withSchema = """
            {"schema":{"type":"struct","fields":[{"field":"i","type":"int32"}]},"payload":{"i":7}}
            """u8.ToArray();
        await AssertAllQueriesReturnAsync(["[null]", "[Int32 7]"], [withoutSchema, withSchema], needed: [0]);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_table_of_PostgreSQLs_dialect_reads_like_a_stream(int seed)
    {
        // Times are left out, because only this dialect keeps fractions of milliseconds.
        List<Column> columns =
            [.. Source.Values.Where(column => column.Type != SqlType.Time && column.Type != SqlType.Timestamp)];
        var table = Source with
        {
            Exact = new ExactColumns([], columns, PostgresViews.Instance),
            Definition = new TableDefinition([.. columns.Select(column => new DeclaredColumn(column.Name))], [], "UTC"),
        };
        var format = table.WithExactTypes().CreateValueFormat();
        var parser = new JsonRowParser(columns, SqlJsonCodec.Read);
        int[] all = [.. Enumerable.Range(0, columns.Count)];
        foreach (var json in GenerateRecords(new Random(seed), count: 1000))
        {
            Assert.Equal(Describe(() => parser.ParseRow(json), all), Describe(() => format.Read(json), all));
        }
    }

    [Fact]
    public void A_missing_field_gets_its_default_and_a_null_does_not()
    {
        Column[] columns = [new("A", SqlType.Integer), new("B", SqlType.Integer)];
        var reader = new JsonRowReader(new JsonRowParser(columns, SqlJsonCodec.Read) { MissingValues = [null, 5] });
        foreach (var (json, expected) in new (string, int?)[]
        {
            ("""{"a":1,"b":2}""", 2),
            ("""{"a":1,"b":null}""", null),
            ("""{"a":1}""", 5),
        })
        {
            Assert.Equal(expected, reader.TryScan(Encoding.UTF8.GetBytes(json))![1]);
            Assert.Equal(expected, reader.Parser.ParseRow(Encoding.UTF8.GetBytes(json))[1]);
        }
    }

    [Fact]
    public void Threads_can_share_a_format()
    {
        var records = GenerateRecords(new Random(1), count: 1000);
        var format = Source.CreateValueFormat();
        var parser = new JsonRowParser(Source.Values, SqlJsonCodec.Read);
        int[] all = [.. Enumerable.Range(0, Source.Values.Count)];
        Parallel.ForEach(
            records,
            json => Assert.Equal(Describe(() => parser.ParseRow(json), all), Describe(() => format.Read(json), all)));
    }

    private static Engine CreateEngine()
    {
        using var host = new TestHost();
        var engine = new Engine(host, new Dictionary<string, string>());
        var statement = $"CREATE STREAM l ({RandomRecords.Columns}) "
            + "WITH (KAFKA_TOPIC='l', VALUE_FORMAT='JSON', PARTITIONS=1);";
        engine.Parse(statement).ToList().ForEach(engine.Execute);
        return engine;
    }

    private static List<byte[]> GenerateRecords(Random random, int count)
    {
        var values = new RandomRecords(random, oddity: 0.15).Generate(count, partitions: 1, hasIntKeys: true)
            .Select(record => record.Value)
            .OfType<byte[]>();
        return [.. values.Select(json => random.Next(20) == 0 ? InsertInvalidUtf8(json, random) : json)];
    }

    /// <summary>Inserts the bytes before a quote, which mostly ends a name or a text.</summary>
    private static byte[] InsertInvalidUtf8(byte[] json, Random random)
    {
        var start = random.Next(json.Length + 1);
        var position = Math.Max(start, Array.IndexOf(json, (byte)'"', start));
        return [.. json[..position], .. InvalidUtf8[random.Next(InvalidUtf8.Length)], .. json[position..]];
    }

    private static string Describe(Func<object?[]> read, int[] needed)
    {
        try
        {
            var row = read();
            return FormatValue(Array.ConvertAll(needed, column => row[column]));
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            return Unreadable;
        }
    }

    private static string FormatValue(object? value) => value switch
    {
        null => "null",
        IList items => $"[{string.Join(", ", items.Cast<object?>().Select(FormatValue))}]",
        _ => $"{value.GetType().Name} {Convert.ToString(value, CultureInfo.InvariantCulture)}",
    };

    private int[] ChooseColumns(Random random) =>
        [.. Enumerable.Range(0, Source.Values.Count).OrderBy(_ => random.Next()).Take(random.Next(1, 9))];

    private async Task AssertAllQueriesReturnAsync(List<string> expected, List<byte[]> records, int[] needed)
    {
        var names = needed.Select(column => Source.Values[column].Name)
            .Select(name => PgNames.QuoteIfNeeded(PgNames.ToDisplayName(name)));
        var query = $"SELECT {string.Join(", ", names)} FROM l";
        Assert.Equal(expected, await RunPullQueryAsync(query, records, usesVectors: false));
        Assert.Equal(expected, await RunPullQueryAsync(query, records, usesVectors: true));
        Assert.Equal(expected, RunView(query, records));
    }

    private async Task<List<string>> RunPullQueryAsync(string query, List<byte[]> records, bool usesVectors)
    {
        using var logs = new MemoryLogs { UsesVectors = usesVectors };
        logs.Fill("l", records.Select(json => new StoredRecord(null, json, 1)));
        var result = _engine.Ask(PgParser.ParseSelect(query), logs, new PgDialect(PlainSession.Of(_engine.Catalog)));
        return await result.Rows.Select(row => FormatValue(row)).ToListAsync();
    }

    private List<string> RunView(string query, List<byte[]> records)
    {
        var dialect = new PgDialect(PlainSession.Of(_engine.Catalog));
        var plan = ViewPlan.Of(
            PgParser.ParseSelect(query).Expression!,
            FunctionCatalog.Standard.With(dialect),
            _ => Source,
            new ViewOptions(_ => 1, Grace: null));
        var builder = new StreamsBuilder();
        plan.Build(builder).Map((_, row) => ("", FormatValue(row))).To("v", Serdes.For<string>(), Serdes.For<string>());
        var tasks = new SimulatedTasks(builder.Build(), new Dictionary<string, int> { ["l"] = 1 }, new Random(1));
        tasks.GetOrCreateLog("l").AddRange(records.Select(json => new WrittenRecord("l", null, null, json, 1, [])));
        tasks.RunUntilIdle();
        return tasks.GetOrCreateLog("v").ConvertAll(record => Encoding.UTF8.GetString(record.Value!));
    }
}
