using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.KafkaComparison;

/// <summary>Sends the calls of <c>calls.txt</c> to both workers.</summary>
internal static class RestComparison
{
    /// <summary>JSON members that are specific to a worker implementation, and are therefore not compared.</summary>
    private static readonly HashSet<string> IgnoredMembers = ["version", "trace", "worker_id", "notes", "warnings"];

    public static async Task<List<string>> FindDifferencesAsync(TwoWorkers workers)
    {
        var differences = new List<string>();
        foreach (var line in RestCalls.Read("calls.txt"))
        {
            // Both workers apply changes asynchronously, after reading them back from their topics. Reads are
            // therefore retried until the responses match.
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
            return responses is [{ } kafkaResponse, { } ours] ? Compare(line.Split(' ')[0], kafkaResponse, ours) : null;
        }
    }

    /// <returns>A description of the difference, or null if the responses match.</returns>
    private static string? Compare(string comparison, RestResponse kafkaResponse, RestResponse ours) =>
        comparison switch
        {
            "status" => DescribeDifference(kafkaResponse.Status, ours.Status),
            "400" => DescribeDifference(400, ours.Status),
            "form" => DescribeDifference(kafkaResponse.Status, ours.Status)
                ?? CompareValidationResults(JsonNode.Parse(kafkaResponse.Body)!, JsonNode.Parse(ours.Body)!),
            _ => DescribeDifference(
                (kafkaResponse.Status, kafkaResponse.Headers, NormalizeBody(kafkaResponse.Body)),
                (ours.Status, ours.Headers, NormalizeBody(ours.Body))),
        };

    private static string? DescribeDifference<T>(T kafkaValue, T ours) =>
        Equals(kafkaValue, ours) ? null : $"Kafka's worker: {kafkaValue}\n  Milena's: {ours}";

    private static string? CompareValidationResults(JsonNode kafkaResult, JsonNode ours)
    {
        return DescribeDifference((string?)kafkaResult["name"], (string?)ours["name"])
            ?? DescribeDifference((int)kafkaResult["error_count"]!, (int)ours["error_count"]!)
            ?? SettingsWithErrors(kafkaResult)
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

    /// <summary>Sorts object members, and masks message texts, whose wording differs between the workers.</summary>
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
