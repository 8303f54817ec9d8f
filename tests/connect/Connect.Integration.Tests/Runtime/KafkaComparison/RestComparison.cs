using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.KafkaComparison;

[Trait("Set", "Full")]
public sealed class RestComparisonTests(TwoWorkers workers) : IClassFixture<TwoWorkers>
{
    /// <summary>They belong to the worker and not to its interface.</summary>
    private static readonly HashSet<string> Own = ["version", "trace", "worker_id", "notes"];

    [SkippableFact]
    public async Task Each_call_is_answered_as_by_Kafkas_worker()
    {
        Skip.If(KafkaWorker.Libraries is null, "KAFKA_LIBS names no folder of Kafka's jars");
        var differences = new List<string>();
        foreach (var line in RestCalls.Read("calls.txt"))
        {
            // Both workers show a change of a connector's topics only when they have read it back from their topic of statuses.
            var mayLag = line.EndsWith("/topics", StringComparison.Ordinal) && line.Contains(" GET ", StringComparison.Ordinal);
            var difference = await Wait.UntilAsync(() => DifferenceAsync(line), found => found is null || !mayLag, expected: line);

            if (difference is not null)
            {
                differences.Add($"{line}\n  {difference}");
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));

        async Task<string?> DifferenceAsync(string line)
        {
            var responses = await Task.WhenAll(workers.Kafka.Calls.RunAsync(line), workers.Milena.Calls.RunAsync(line));
            return responses is [{ } kafkas, { } ours] ? Compare(line.Split(' ')[0], kafkas, ours) : null;
        }
    }

    /// <returns>Null where they are the same.</returns>
    private static string? Compare(string what, RestAnswer kafkas, RestAnswer ours) => what switch
    {
        "status" => Differ(kafkas.Status, ours.Status),
        "400" => Differ(400, ours.Status),
        "form" => Differ(kafkas.Status, ours.Status) ?? CompareForms(JsonNode.Parse(kafkas.Body)!, JsonNode.Parse(ours.Body)!),
        _ => Differ((kafkas.Status, kafkas.Headers, TextOf(kafkas.Body)), (ours.Status, ours.Headers, TextOf(ours.Body))),
    };

    private static string? Differ<T>(T kafkas, T ours) => Equals(kafkas, ours) ? null : $"Kafka's worker: {kafkas}\n  Milena's: {ours}";

    private static string? CompareForms(JsonNode kafkas, JsonNode ours)
    {
        return Differ((string?)kafkas["name"], (string?)ours["name"])
            ?? Differ((int)kafkas["error_count"]!, (int)ours["error_count"]!)
            ?? SettingsWithErrors(kafkas).Except(SettingsWithErrors(ours)).Select(name => $"Only Kafka's worker refuses {name}.").FirstOrDefault();
    }

    private static IEnumerable<string> SettingsWithErrors(JsonNode form) =>
        form["configs"]!.AsArray().Select(config => config!["value"]!)
            .Where(value => value["errors"]!.AsArray().Count > 0).Select(value => (string)value["name"]!);

    private static string TextOf(string body)
    {
        try
        {
            return $"{Sorted(JsonNode.Parse(body))}";
        }
        catch (System.Text.Json.JsonException)
        {
            return body;
        }
    }

    /// <summary>The members of an object have no order, and each worker words its messages itself.</summary>
    private static JsonNode? Sorted(JsonNode? node) => node switch
    {
        JsonObject members => new JsonObject(
            members.Where(one => !Own.Contains(one.Key)).OrderBy(one => one.Key, StringComparer.Ordinal)
                .Select(one => KeyValuePair.Create(one.Key, one.Key == "message" ? (JsonNode?)"any text" : Sorted(one.Value)))),
        JsonArray items => new JsonArray([.. items.Select(Sorted)]),
        _ => node?.DeepClone(),
    };
}
