using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.KafkaComparison;

/// <summary>Sends the calls of <c>calls.txt</c> to both workers.</summary>
internal static class RestComparison
{
    /// <summary>They belong to the worker and not to its interface.</summary>
    private static readonly HashSet<string> IgnoredMembers = ["version", "trace", "worker_id", "notes", "warnings"];

    public static async Task<List<string>> FindDifferencesAsync(TwoWorkers workers)
    {
        var differences = new List<string>();
        foreach (var line in RestCalls.Read("calls.txt"))
        {
            // Both workers carry out changes in the background, and show them only when they have read them back from
            // their topics.
            var mayLag = line.Contains(" GET /connectors", StringComparison.Ordinal);
            var difference =
                await Wait.UntilAsync(() => DifferenceAsync(line), found => found is null || !mayLag, expected: line);

            if (difference is not null)
            {
                differences.Add($"{line}\n  {difference}");
            }
        }

        return differences;

        async Task<string?> DifferenceAsync(string line)
        {
            var responses = await Task.WhenAll(workers.Kafka.Calls.RunAsync(line), workers.Milena.Calls.RunAsync(line));
            return responses is [{ } kafkas, { } ours] ? Compare(line.Split(' ')[0], kafkas, ours) : null;
        }
    }

    /// <returns>Null where they are the same.</returns>
    private static string? Compare(string what, RestResponse kafkas, RestResponse ours) => what switch
    {
        "status" => DescribeDifference(kafkas.Status, ours.Status),
        "400" => DescribeDifference(400, ours.Status),
        "form" => DescribeDifference(kafkas.Status, ours.Status)
            ?? CompareForms(JsonNode.Parse(kafkas.Body)!, JsonNode.Parse(ours.Body)!),
        _ => DescribeDifference(
            (kafkas.Status, kafkas.Headers, NormalizeBody(kafkas.Body)),
            (ours.Status, ours.Headers, NormalizeBody(ours.Body))),
    };

    private static string? DescribeDifference<T>(T kafkas, T ours) =>
        Equals(kafkas, ours) ? null : $"Kafka's worker: {kafkas}\n  Milena's: {ours}";

    private static string? CompareForms(JsonNode kafkas, JsonNode ours)
    {
        return DescribeDifference((string?)kafkas["name"], (string?)ours["name"])
            ?? DescribeDifference((int)kafkas["error_count"]!, (int)ours["error_count"]!)
            ?? SettingsWithErrors(kafkas)
                .Except(SettingsWithErrors(ours))
                .Select(name => $"Only Kafka's worker refuses {name}.")
                .FirstOrDefault();
    }

    private static IEnumerable<string> SettingsWithErrors(JsonNode form) =>
        form["configs"]!.AsArray().Select(config => config!["value"]!)
            .Where(value => value["errors"]!.AsArray().Count > 0).Select(value => (string)value["name"]!);

    private static string NormalizeBody(string body)
    {
        try
        {
            return $"{NormalizeJson(JsonNode.Parse(body))}";
        }
        catch (System.Text.Json.JsonException)
        {
            return body;
        }
    }

    /// <summary>The members of an object have no order, and each worker words its messages itself.</summary>
    private static JsonNode? NormalizeJson(JsonNode? node) => node switch
    {
        JsonObject members => new JsonObject(
            members.Where(member => !IgnoredMembers.Contains(member.Key))
                .OrderBy(member => member.Key, StringComparer.Ordinal)
                .Select(
                    member => KeyValuePair.Create(
                        member.Key, member.Key == "message" ? (JsonNode?)"any text" : NormalizeJson(member.Value)))),
        JsonArray items => new JsonArray([.. items.Select(NormalizeJson)]),
        _ => node?.DeepClone(),
    };
}
