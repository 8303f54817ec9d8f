using System.Text.Json;

namespace Milena.Operations.Flow;

/// <summary>A connector as the flow diagram needs it.</summary>
/// <param name="State">The connector's state, or FAILED if one of its tasks has failed.</param>
/// <param name="Topics">The topics that the connector has used.</param>
public sealed record FlowConnector(string Name, bool IsSink, string State, IReadOnlyList<string> Topics)
{
    private const string Failed = "FAILED";

    /// <summary>Each connector is asked for its topics, a few at a time.</summary>
    private const int AtOnce = 8;

    public bool HasFailed => State == Failed;

    /// <exception cref="HttpRequestException">The interface does not answer, or refuses.</exception>
    public static async Task<IReadOnlyList<FlowConnector>> ListAsync(HttpClient http, Uri connect, CancellationToken cancellation = default)
    {
        using var all = await GetAsync(http, new Uri(connect, "connectors?expand=status"), cancellation).ConfigureAwait(false);
        var found = all.RootElement.EnumerateObject().Select(one => (one.Name, Status: one.Value.GetProperty("status"))).ToArray();
        var connectors = new FlowConnector[found.Length];
        await Parallel.ForAsync(
            0, found.Length, new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellation }, async (index, stop) =>
        {
            var (name, status) = found[index];
            using var topics = await GetAsync(http, new Uri(connect, $"connectors/{Uri.EscapeDataString(name)}/topics"), stop).ConfigureAwait(false);
            connectors[index] = new FlowConnector(
                name,
                status.GetProperty("type").GetString() == "sink",
                StateOf(status),
                topics.RootElement.TryGetProperty(name, out var own)
                    ? [.. own.GetProperty("topics").EnumerateArray().Select(topic => topic.GetString()!)]
                    : []);
        }).ConfigureAwait(false);
        return [.. connectors.OrderBy(connector => connector.Name, StringComparer.Ordinal)];
    }

    private static string StateOf(JsonElement status) =>
        status.GetProperty("tasks").EnumerateArray().Any(task => task.GetProperty("state").GetString() == Failed)
            ? Failed
            : status.GetProperty("connector").GetProperty("state").GetString()!;

    private static async Task<JsonDocument> GetAsync(HttpClient http, Uri address, CancellationToken cancellation)
    {
        using var answer = await http.GetAsync(address, cancellation).ConfigureAwait(false);
        // A connector that was deleted in the meantime has no topics.
        return answer.StatusCode == System.Net.HttpStatusCode.NotFound
            ? JsonDocument.Parse("{}")
            : await JsonDocument.ParseAsync(
                await answer.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false),
                cancellationToken: cancellation).ConfigureAwait(false);
    }
}
