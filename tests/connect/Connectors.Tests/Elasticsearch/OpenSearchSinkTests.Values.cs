using System.Globalization;
using System.Text;
using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connectors.Tests.Elasticsearch;

/// <summary>Checks the values that OpenSearch has indexed, which may differ from the document's source.</summary>
public sealed partial class OpenSearchSinkTests
{
    [SkippableTheory]
    [InlineData("plain")]
    [InlineData("added later")]
    [InlineData("in a struct")]
    [InlineData("in a list")]
    [InlineData("in a map")]
    [InlineData("a default")]
    [InlineData("upsert")]
    public async Task Every_value_is_indexed_unchanged(string place)
    {
        foreach (var seed in TestProfile.Seeds(1, 3))
        {
            var types = SampleValues.OfEachType(seed)
                .ConvertAll(type => type with { Values = [.. NearTheEpoch(type.Schema, seed), .. type.Values] });
            var samples = types.SelectMany(
                (type, index) => type.Values.Select(value => (Name: $"f{index}", type.Schema, Value: value))).ToList();
            // A field can have only one default, so keep one sample per field.
            samples = place == "a default" ? [.. samples.DistinctBy(sample => sample.Name)] : samples;
            var topic = $"t{seed}";
            var initialSchema = Schema.OfStruct(
                null, new Field("s", Schema.OfStruct(null, new Field("n", Schema.Int8)).Optional()));
            var fullSchema = Schema.OfStruct(
                null, [.. samples.DistinctBy(sample => sample.Name).Select(sample => new Field(sample.Name, place switch
                {
                    "in a list" => Schema.OfArray(sample.Schema).Optional(),
                    "in a map" => Schema.OfMap(Schema.String, sample.Schema).Optional(),
                    "a default" => sample.Schema.WithDefault(sample.Value),
                    _ => sample.Schema,
                }))]);
            await using var sink =
                await StartAsync([.. Tolerant, ("write.method", place == "upsert" ? place : "insert")]);
            if (place is "added later" or "in a struct")
            {
                // Create the mapping from a smaller schema first, so that the sink must add the fields later.
                await sink.PutAsync(
                    new SinkRecord(new RecordOrigin(topic, 1, 0), null, -1, initialSchema, new Struct(initialSchema)));
            }

            await sink.PutAsync([.. samples.Select((sample, offset) =>
            {
                var value = new Struct(fullSchema)
                {
                    [sample.Name] = place switch
                    {
                        "in a list" => new List<object?> { sample.Value },
                        "in a map" => new Dictionary<object, object?> { ["k.k"] = sample.Value },
                        _ => sample.Value,
                    },
                };
                value = place == "in a struct"
                    ? new Struct(Schema.OfStruct(null, new Field("s", fullSchema))) { ["s"] = value }
                    : value;
                return new SinkRecord(new RecordOrigin(topic, 0, offset), null, offset, value.Schema, value);
            })]);
            await sink.FlushAsync();

            Assert.Null(sink.Reported[$"mapping of {topic}"]);
            var prefix = place == "in a struct" ? "s." : "";
            var suffix = place == "in a map" ? ".k.k" : "";
            var fieldPaths = samples.Select(sample => $"{prefix}{sample.Name}{suffix}");
            var faults = FindFaults(
                topic,
                [.. samples.Zip(fieldPaths, (sample, path) => (path, sample.Schema, sample.Value))],
                sink.Rejected);
            Assert.True(faults.Count == 0, $"Seed {seed}:\n{string.Join('\n', faults.Take(20))}");
        }
    }

    [SkippableTheory]
    [InlineData("""{"type": "date"}""")]
    [InlineData("""{"type": "date", "format": "epoch_millis"}""")]
    [InlineData("""{"type": "long"}""")]
    public async Task Times_near_1970_are_indexed_unchanged_in_an_existing_field(string mapping)
    {
        Engine.Create("orders", $$"""{"properties": {"at": {{mapping}} } }""");
        Schema[] types = [LogicalTypes.DateSchema, LogicalTypes.TimeSchema, LogicalTypes.TimestampSchema];
        var samples = types.SelectMany(
            type => NearTheEpoch(type, 1).Select(value => (Path: "at", Schema: type, Value: value))).ToList();
        await using var sink = await StartAsync();

        await sink.PutAsync([.. samples.Select((sample, offset) =>
        {
            var value = new Struct(Schema.OfStruct(null, new Field("at", sample.Schema))) { ["at"] = sample.Value };
            return new SinkRecord(new RecordOrigin("orders", 0, offset), null, offset, value.Schema, value);
        })]);
        await sink.FlushAsync();

        Assert.Empty(FindFaults("orders", samples, sink.Rejected));
    }

    /// <summary>
    /// Generates times before and after 1970 whose epoch milliseconds have 1 to 13 digits. The first value could be
    /// mistaken for a year.
    /// </summary>
    private static IEnumerable<object> NearTheEpoch(Schema schema, int seed)
    {
        var random = new Random(seed);
        var powers = Enumerable.Range(0, 13).Select(digits => (long)Math.Pow(10, digits));
        var numbers = powers.SelectMany(power => new[] { power - 1, power, random.NextInt64(power, 10 * power) })
            .Prepend(5000)
            .ToList();
        return schema.Name switch
        {
            LogicalTypes.Date => Enumerable.Range(-120, 125).Prepend(-7).Select(day => WideTime.OfDays(day).ToDate()),
            LogicalTypes.Time =>
                numbers.Where(ms => ms < TimeSpan.MillisecondsPerDay).Select(ms => (object)new TimeOnly(ms * 10_000)),
            LogicalTypes.Timestamp =>
                numbers.SelectMany(ms => new[] { -ms, ms }).Select(ms => WideTime.OfMilliseconds(ms).ToTimestamp()),
            _ => schema.Type == SchemaType.String ? ["2025-01-31"] : [],
        };
    }

    /// <param name="samples">The expected values. A sample's position in the list is its document id.</param>
    private List<string> FindFaults(
        string index,
        List<(string Path, Schema Schema, object Value)> samples,
        List<(long Offset, string Cause)> rejected)
    {
        server.Run("POST", $"/{index}/_refresh");
        var faults = new List<string>();
        foreach (var field in samples.Index().GroupBy(sample => (sample.Item.Path, sample.Item.Schema)))
        {
            var (path, schema) = field.Key;
            var isBytes = schema is { Name: null, Type: SchemaType.Bytes };
            var name = schema.Type == SchemaType.String ? $"{path}.keyword" : path;
            // Sort values expose the raw indexed numbers, without any date formatting.
            var query = isBytes ? $$"""{"fields": ["{{name}}"]}""" : $$"""{"_source": false, "sort": ["{{name}}"]}""";
            var hits = server.Run("GET", $"/{index}/_search?size=10000", query)["hits"]!["hits"]!.AsArray()
                .ToDictionary(
                    hit => (string)hit!["_id"]!, hit => isBytes ? hit!["fields"]?[name]?[0] : hit!["sort"]![0]);
            foreach (var (id, (_, _, value)) in field)
            {
                var cause = rejected.Find(rejection => rejection.Offset == id).Cause;
                var isCorrect = cause is null
                    ? IsSame(schema, value, $"{hits[$"{id}"]}")
                    : MayBeRejected(schema, value);
                if (!isCorrect)
                {
                    faults.Add($"{path}, {schema} {value}: {cause ?? $"{hits[$"{id}"]}"}");
                }
            }
        }

        return faults;
    }

    private static bool MayBeRejected(Schema schema, object value) =>
        value is float.NaN or float.NegativeInfinity or double.NaN or double.NegativeInfinity or double.PositiveInfinity
        || (schema.Name == LogicalTypes.Timestamp && value is long.MinValue);

    private static bool IsSame(Schema schema, object value, string indexed) => value switch
    {
        _ when WideTime.Of(schema, value) is { } time => indexed == $"{time.Milliseconds}",
        TimeOnly time => indexed == $"{time.Ticks / TimeSpan.TicksPerMillisecond}",
        bool flag => indexed == (flag ? "1" : "0"),
        float number => float.Parse(indexed, CultureInfo.InvariantCulture) == number,
        double or BigDecimal => double.Parse(indexed, CultureInfo.InvariantCulture)
            == double.Parse($"{value}", CultureInfo.InvariantCulture),
        byte[] bytes => indexed == Convert.ToBase64String(bytes),
        _ => indexed == Encoding.UTF8.GetString(Encoding.UTF8.GetBytes($"{value}")),
    };
}
