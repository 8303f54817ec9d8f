using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Data.Integration.Tests.RestApi.V3;

/// <summary>
/// A client of server-sent events, with the parser of .NET: it remembers the last id, as a browser does.
/// </summary>
internal sealed class EventsInTest : IAsyncDisposable
{
    private readonly HttpResponseMessage _response;
    private readonly SseParser<string> _parser;
    private readonly IAsyncEnumerator<SseItem<string>> _events;

    private EventsInTest(HttpResponseMessage response, Stream body)
    {
        _response = response;
        _parser = SseParser.Create(body);
        _events = _parser.EnumerateAsync().GetAsyncEnumerator();
    }

    public string LastId => _parser.LastEventId;

    /// <param name="path">A path relative to the cluster's path.</param>
    /// <param name="lastId">The last event ID received, when reconnecting.</param>
    public static async Task<EventsInTest> OpenAsync(ClusterInTest cluster, string path, string? lastId = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(cluster.Rest.Url + cluster.Path + path));
        request.Headers.Add("Accept", "text/event-stream");
        if (lastId is not null)
        {
            request.Headers.Add("Last-Event-ID", lastId);
        }

        var response = await cluster.Rest.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.True(
            response.IsSuccessStatusCode,
            response.IsSuccessStatusCode ? "" : await response.Content.ReadAsStringAsync());
        Assert.Equal("text/event-stream", response.Content.Headers.ContentType?.MediaType);
        return new EventsInTest(response, await response.Content.ReadAsStreamAsync());
    }

    /// <returns>Null at the end of the stream.</returns>
    public async Task<(string Kind, JsonNode Data)?> NextAsync() =>
        await _events.MoveNextAsync().AsTask().InTime()
            ? (_events.Current.EventType, JsonNode.Parse(_events.Current.Data)!)
            : null;

    /// <summary>Reads the next <paramref name="count"/> records and returns their values.</summary>
    public async Task<List<string>> ValuesAsync(int count)
    {
        var values = new List<string>();
        while (values.Count < count)
        {
            var (kind, data) = (await NextAsync())!.Value;
            Assert.True(kind == "message", data.ToJsonString());
            values.Add(data["value"]!["data"]!.ToString());
        }

        return values;
    }

    public ValueTask DisposeAsync()
    {
        // The enumerator is not disposed, because it may still be waiting for an event.
        _response.Dispose();
        return ValueTask.CompletedTask;
    }
}
