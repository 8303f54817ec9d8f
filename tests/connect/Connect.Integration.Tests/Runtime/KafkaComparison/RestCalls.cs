using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.KafkaComparison;

/// <param name="Headers">Content-Type and Location.</param>
internal sealed record RestResponse(int Status, string Headers, string Body);

/// <summary>Runs the lines of a script file, such as <c>calls.txt</c>, against a worker's REST API.</summary>
/// <param name="folder">Replaces the placeholder DIR in the script.</param>
internal sealed class RestCalls(Uri worker, string folder) : IDisposable
{
    private readonly HttpClient _http = new() { BaseAddress = worker, Timeout = Wait.Timeout };

    public static IReadOnlyList<string> Read(string table) =>
    [
        .. File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Runtime", "KafkaComparison", table))
            .Where(line => line.Length > 0 && line[0] != '#'),
    ];

    /// <summary>
    /// Runs one line: "UNTIL connector state tasks" waits for a status, "LINES file count" waits for a file's lines,
    /// and "comparison method path [body]" sends a request.
    /// </summary>
    /// <returns>
    /// The response, with the worker's folder and address replaced by placeholders; null for an UNTIL line.
    /// </returns>
    public async Task<RestResponse?> RunAsync(string line)
    {
        var words = line.Split(' ', 4, StringSplitOptions.RemoveEmptyEntries);
        switch (words[0])
        {
            case "UNTIL":
                await Wait.UntilAsync(
                    async () => (await SendAsync("GET", $"/connectors/{words[1]}/status", null)).Body,
                    status => IsInState(status, words[2], ParseInt(words[3])),
                    expected: line);
                return null;
            case "LINES":
                var file = Path.Combine(folder, words[1]);
                await Wait.UntilAsync(
                    async () => File.Exists(file) ? await File.ReadAllTextAsync(file) : "",
                    text => text.Count(letter => letter == '\n') >= ParseInt(words[2]),
                    expected: line);
                return new RestResponse(0, "", await File.ReadAllTextAsync(file));
            default:
                return await SendAsync(words[1], words[2], words.Length > 3 ? words[3] : null);
        }
    }

    public async Task<RestResponse> SendAsync(string method, string path, string? json)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), new Uri(path, UriKind.Relative));
        request.Content = json is null
            ? null
            : new StringContent(
                json.Replace("DIR", folder, StringComparison.Ordinal), Encoding.UTF8, "application/json");
        using var response = await _http.SendAsync(request);
        var headers = $"{response.Content.Headers.ContentType?.MediaType} {response.Headers.Location}";
        return new RestResponse(
            (int)response.StatusCode,
            InsertPlaceholders(headers),
            InsertPlaceholders(await response.Content.ReadAsStringAsync()));
    }

    /// <summary>Waits until the worker responds.</summary>
    public Task ReadyAsync() => Wait.UntilAsync(
        async () =>
        {
            try
            {
                return (await SendAsync("GET", "/connectors", null)).Body;
            }
            catch (HttpRequestException e)
            {
                return e.Message;
            }
        },
        body => body == "[]",
        expected: "the worker responds");

    public void Dispose() => _http.Dispose();

    private static int ParseInt(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static bool IsInState(string status, string state, int tasks)
    {
        var json = JsonNode.Parse(status)!;
        return (string?)json["connector"]?["state"] == state && json["tasks"]!.AsArray().Count == tasks
            && json["tasks"]!.AsArray().All(task => (string?)task!["state"] == state);
    }

    private string InsertPlaceholders(string text) =>
        text.Replace(folder, "DIR", StringComparison.Ordinal)
            .Replace(worker.Authority, "WORKER", StringComparison.Ordinal);
}
