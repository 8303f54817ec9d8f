using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.KafkaComparison;

/// <summary>Runs the connectors, transforms and converters of <c>pipelines.jsonl</c> on both workers.</summary>
internal static class RecordComparison
{
    /// <summary>Stack traces and the wording of errors differ between the workers.</summary>
    private static readonly string[] IgnoredHeaders =
    [
        "__connect.errors.exception.stacktrace",
        "__connect.errors.exception.message",
        "__connect.errors.exception.class.name"
    ];

    public static async Task<List<string>> FindDifferencesAsync(TwoWorkers workers)
    {
        var pipelines = RestCalls.Read("pipelines.jsonl").Select(line => JsonNode.Parse(line)!).ToList();
        var results = await Task.WhenAll(
            new[] { workers.Kafka, workers.Milena }.Select(
                worker => RunAsync(worker.Broker, worker.Folder, worker.Calls, pipelines)));
        return results[0].Zip(results[1]).Where(pair => pair.First != pair.Second)
            .Select(pair => $"Kafka's worker:\n{pair.First}\nMilena's:\n{pair.Second}").ToList();
    }

    /// <returns>What each pipeline has written.</returns>
    private static async Task<List<string>> RunAsync(
        string broker, string folder, RestCalls rest, List<JsonNode> pipelines)
    {
        await using var client = MilenaClient.Connect(broker);
        foreach (var pipeline in pipelines)
        {
            var config = pipeline["config"]!.DeepClone().AsObject();
            var name = (string)(pipeline["source"] ?? pipeline["sink"])!;
            var isSource = pipeline["source"] is not null;
            foreach (var record in isSource ? [] : pipeline["records"]!.AsArray())
            {
                await client.SendAsync(name, "\"k\"", (string?)record);
            }

            config["connector.class"] = isSource ? "FileStreamSource" : "FileStreamSink";
            config["file"] = isSource ? "DIR/in.txt" : $"DIR/{name}.txt";
            config[isSource ? "topic" : "topics"] = name;
            var created = await rest.SendAsync(
                "POST", "/connectors", new JsonObject { ["name"] = name, ["config"] = config }.ToJsonString());
            Assert.True(created.Status == 201, $"{name}: {created}");
        }

        var written = new List<string>();
        foreach (var pipeline in pipelines)
        {
            if ((string?)pipeline["source"] is { } source)
            {
                written.Add($"{source}:\n{await ReadAsync(client, source, (int)pipeline["count"]!)}");
                continue;
            }

            var sink = (string)pipeline["sink"]!;
            var deadLetterCount = (int?)pipeline["letters"] ?? 0;
            await rest.RunAsync($"LINES {sink}.txt {pipeline["records"]!.AsArray().Count - deadLetterCount}");
            var lines = await File.ReadAllTextAsync(Path.Combine(folder, $"{sink}.txt"));
            var deadLetters = deadLetterCount > 0 ? await ReadAsync(client, "letters", deadLetterCount) : "";
            written.Add($"{sink}:\n{lines}{deadLetters}");
        }

        return written;
    }

    private static async Task<string> ReadAsync(MilenaClient client, string topic, int count)
    {
        var timeout = Wait.Token();
        await using var consumer = client.CreateConsumer<string, string>([topic], group: null);
        var text = new StringBuilder();
        for (var read = 0; read < count;)
        {
            foreach (var record in await consumer.NextBatchAsync(timeout))
            {
                var headers = record.Headers.Where(header => !IgnoredHeaders.Contains(header.Key))
                    .Select(
                        header =>
                            $"{header.Key}={(header.Value is null ? "null" : Encoding.UTF8.GetString(header.Value))}");
                text.AppendLine($"{record.Key ?? "null"} | {record.Value ?? "null"} | {string.Join(", ", headers)}");
                read++;
            }
        }

        return text.ToString();
    }
}
