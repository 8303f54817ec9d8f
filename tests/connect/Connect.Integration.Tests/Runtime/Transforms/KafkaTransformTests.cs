using System.Text.Json.Nodes;
using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime.Transforms;

/// <summary>
/// Compares transforms and predicates with the results of Kafka's implementations, as recorded by
/// <c>RecordTransforms.java</c>.
/// </summary>
public sealed class KafkaTransformTests
{
    private static readonly PluginCatalog Catalog = new();
    private static readonly JsonNode Cases = JsonNode.Parse(File.ReadAllText(PathOf("cases.json")))!;

    /// <summary>
    /// Pairs each record of each run in cases.json with its line in answers.jsonl, grouped by plug-in.
    /// </summary>
    private static readonly ILookup<string, (JsonNode Run, JsonObject Response)> Recorded = Cases["runs"]!.AsArray()
        .SelectMany(
            run => (run!["records"] is JsonValue group ? Cases[group.GetValue<string>()]! : run["records"]!).AsArray(),
            (run, _) => run!)
        .Zip(File.ReadLines(PathOf("answers.jsonl")), (run, line) => (run, JsonNode.Parse(line)!.AsObject()))
        .ToLookup(entry => entry.run["plugin"]!.GetValue<string>());

    public static TheoryData<string> Plugins => [.. Recorded.Select(group => group.Key)];

    [Theory]
    [MemberData(nameof(Plugins))]
    public void Results_match_Kafkas_implementation(string plugin)
    {
        var differences = Recorded[plugin].Select(entry => FindDifference(entry.Run, entry.Response))
            .OfType<string>()
            .ToList();
        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }

    private static string PathOf(string file) => Path.Combine(AppContext.BaseDirectory, "Runtime", "Transforms", file);

    private static string? FindDifference(JsonNode run, JsonObject recorded)
    {
        var expected = recorded.DeepClone().AsObject();
        expected.Remove("record", out var name);
        var actual = RunPlugin(run, Cases["values"]![name!.GetValue<string>()]!);
        actual.Remove("message", out var errorMessage);
        if (expected["error"] is not null && (string?)actual["error"] == "config")
        {
            // Milena may reject at configuration time what Kafka's plug-in rejects only on the first record.
            return null;
        }

        if (run["valuesOnly"] is not null)
        {
            // Ignore the schemas: Kafka keeps a logical type name that no longer applies, which breaks its converters.
            expected["value"]?.AsObject().Remove("schema");
            actual["value"]?.AsObject().Remove("schema");
        }

        return JsonNode.DeepEquals(expected, actual) ? null
            : $"{run["plugin"]} {run["config"]!.ToJsonString()} of '{name}'\n   Kafka: {expected.ToJsonString()}\n  Milena: {actual.ToJsonString()} {errorMessage}";
    }

    /// <returns>What has changed in the record, or the kind of error.</returns>
    private static JsonObject RunPlugin(JsonNode run, JsonNode data)
    {
        var name = $"org.apache.kafka.connect.transforms.{run["plugin"]}";
        var config = run["config"]!.AsObject()
            .ToDictionary(pair => pair.Key, pair => (string?)pair.Value!.GetValue<string>());
        var record = RecordedRecord.Read(run, data);
        try
        {
            if (Catalog.Find(PluginKind.Predicate, name) is not null)
            {
                var predicate = Catalog.Create<Predicate>(PluginKind.Predicate, name);
                predicate.Start(predicate.Config.Parse(config));
                return new JsonObject { ["test"] = predicate.Test(record) };
            }

            using var transform = Catalog.Create<Transform>(PluginKind.Transformation, name);
            transform.Start(transform.Config.Parse(config));
            if (transform.Apply(record) is not { } result)
            {
                return new JsonObject { ["topic"] = null };
            }

            var before = RecordedRecord.Describe(record);
            return new JsonObject(
                RecordedRecord.Describe(result).Where(pair => !JsonNode.DeepEquals(pair.Value, before[pair.Key]))
                    .Select(pair => KeyValuePair.Create(pair.Key, pair.Value?.DeepClone())));
        }
        catch (ConfigException e)
        {
            return new JsonObject { ["error"] = "config", ["message"] = e.Message };
        }
        catch (Exception e)
        {
            return new JsonObject { ["error"] = e is DataException ? "data" : "crash", ["message"] = e.ToString() };
        }
    }
}
