using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Operations.Services;

namespace Milena.Operations.Mirrors.Services;

/// <summary>
/// Tells the local worker which logs a sink has read at the source. The sink's copy then sees the same offsets in
/// mirrored topics, and takes the records of any other topic of the same name as new.
/// </summary>
internal static class SinkLogCopy
{
    public static async Task CopyAsync(
        MirrorContext context,
        ListedConnector sink,
        JsonService source,
        JsonService own,
        CancellationToken cancellation)
    {
        var path = $"{sink.Path}/log-ids";
        var wanted = await ReadEntriesAsync(source, path, cancellation);
        if (wanted is null || await ReadEntriesAsync(own, path, cancellation) is not { } current)
        {
            return;
        }

        var changes = wanted.ExceptBy(current.Select(entry => entry.ToJsonString()), entry => entry.ToJsonString())
            .ToList();

        // A mirrored topic that has not got its log id yet would look like another log.
        var mirrored = changes.Select(GetTopic).Intersect(context.Topics.Select(topic => topic.Name)).ToList();
        var histories = await context.Own.Admin.DescribeLogHistoriesAsync(mirrored, cancellation);
        var waiting = mirrored.Where(topic => histories[topic].LogId == histories[topic].TopicId).ToHashSet();
        changes.RemoveAll(entry => waiting.Contains(GetTopic(entry)));
        if (changes.Count > 0)
        {
            var body = new JsonObject { ["offsets"] = new JsonArray([.. changes.Select(entry => entry.DeepClone())]) };
            await own.SendAsync(HttpMethod.Patch, $"{path}?mirror=true", body, cancellation);
        }
    }

    private static string GetTopic(JsonNode entry) => (string)entry["partition"]!["kafka_topic"]!;

    /// <returns>Null from a worker that does not store logs, such as Kafka's.</returns>
    private static async Task<List<JsonNode>?> ReadEntriesAsync(
        JsonService worker, string path, CancellationToken cancellation)
    {
        try
        {
            var response = await worker.GetAsync(path, cancellation);
            return (response?["offsets"] as JsonArray)?.OfType<JsonNode>().ToList();
        }
        catch (ServiceException e) when (e.Code is 403 or 404 or 405)
        {
            return null;
        }
    }
}
