using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <param name="ReplayId">An opaque event position, which is sent back to Salesforce unchanged.</param>
internal readonly record struct ChannelEvent(JsonElement Data, JsonElement ReplayId);

/// <summary>
/// Subscribes to one channel with CometD long polling, and continues after the last event after each interruption.
/// </summary>
/// <param name="start">The replay id to start from.</param>
/// <param name="startAgain">Returns the replay id to use if Salesforce no longer accepts the current one.</param>
internal sealed class EventChannel(
    SalesforceClient client, string channel, JsonElement start, Func<JsonElement> startAgain)
{
    /// <summary>Longer than the 110 s after which Salesforce answers a poll that has no events.</summary>
    private static readonly TimeSpan LongPollTimeout = TimeSpan.FromSeconds(130);

    private JsonElement _replayId = start;
    private string? _clientId;
    private int _messageId;

    public static JsonElement CreateReplayId(int value) => JsonSerializer.SerializeToElement(value);

    /// <summary>Sets where the next subscription starts.</summary>
    public void SetReplayId(int replayId) => _replayId = CreateReplayId(replayId);

    /// <summary>Returns the next events, or an empty list if the long poll ends without any.</summary>
    /// <exception cref="RetriableException">Salesforce is unavailable, or asks for a new connection.</exception>
    /// <exception cref="ConnectException">There is no such channel, or the user may not read it.</exception>
    public async Task<IReadOnlyList<ChannelEvent>> ReadAsync(CancellationToken cancellation)
    {
        try
        {
            if (_clientId is null)
            {
                await HandshakeAsync(cancellation);
                // Events may already come with the response.
                if (await SubscribeAsync(cancellation) is { Count: > 0 } early)
                {
                    return early;
                }
            }

            var response = await SendAsync(
                new() { ["channel"] = "/meta/connect", ["clientId"] = _clientId, ["connectionType"] = "long-polling" },
                LongPollTimeout,
                cancellation);
            if (FindReply(response, "/meta/connect") is { } reply && !IsSuccessful(reply))
            {
                DisconnectAndThrow(reply);
            }

            return TakeEvents(response);
        }
        catch (RetriableException)
        {
            // Subscribe again on the next call, which replays the events of the interrupted response.
            _clientId = null;
            throw;
        }
    }

    private static JsonElement? FindReply(JsonElement response, string metaChannel)
    {
        foreach (var message in response.EnumerateArray())
        {
            if (message.GetProperty("channel").GetString() == metaChannel)
            {
                return message;
            }
        }

        return null;
    }

    private static bool IsSuccessful(JsonElement reply) =>
        reply.TryGetProperty("successful", out var successful) && successful.ValueKind == JsonValueKind.True;

    private static string GetErrorText(JsonElement reply)
    {
        if (FindFailureReason(reply) is { } reason)
        {
            return reason;
        }

        return reply.TryGetProperty("error", out var error) ? error.GetString() ?? "" : "no reason";
    }

    private static string? FindFailureReason(JsonElement reply)
    {
        if (!reply.TryGetProperty("ext", out var extension) || !extension.TryGetProperty("sfdc", out var details))
        {
            return null;
        }

        return details.TryGetProperty("failureReason", out var reason) ? reason.GetString() : null;
    }

    private async Task HandshakeAsync(CancellationToken cancellation)
    {
        var request = new Dictionary<string, object?>
        {
            ["channel"] = "/meta/handshake",
            ["version"] = "1.0",
            ["minimumVersion"] = "1.0",
            ["supportedConnectionTypes"] = new[] { "long-polling" },
            ["ext"] = new Dictionary<string, object> { ["replay"] = true }
        };
        var response = await SendAsync(request, timeout: null, cancellation);
        var reply = FindReply(response, "/meta/handshake")
            ?? throw new RetriableException("Salesforce responds to a handshake with nothing.");
        if (!IsSuccessful(reply))
        {
            DisconnectAndThrow(reply);
        }

        _clientId = reply.GetProperty("clientId").GetString();
    }

    private async Task<IReadOnlyList<ChannelEvent>> SubscribeAsync(CancellationToken cancellation)
    {
        while (true)
        {
            var replayIds = new Dictionary<string, object> { [channel] = _replayId };
            var request = new Dictionary<string, object?>
            {
                ["channel"] = "/meta/subscribe",
                ["clientId"] = _clientId,
                ["subscription"] = channel,
                ["ext"] = new Dictionary<string, object> { ["replay"] = replayIds }
            };
            var response = await SendAsync(request, timeout: null, cancellation);
            var reply = FindReply(response, "/meta/subscribe")
                ?? throw new RetriableException("Salesforce responds to a subscription with nothing.");
            if (IsSuccessful(reply))
            {
                return TakeEvents(response);
            }

            // Replace an expired replay id. The special ids -1 (new events) and -2 (all events) cannot expire.
            var error = GetErrorText(reply);
            if (error.Contains("replayId", StringComparison.OrdinalIgnoreCase)
                && _replayId.ToString() is not ("-1" or "-2"))
            {
                _replayId = startAgain();
                continue;
            }

            var isSessionLost = error.StartsWith("401", StringComparison.Ordinal)
                || error.Contains("Unknown client", StringComparison.OrdinalIgnoreCase);
            var isServerError = error.StartsWith('5');
            if (isSessionLost || isServerError)
            {
                DisconnectAndThrow(reply);
            }

            throw new ConnectException($"Salesforce refuses the subscription to {channel}: {error}");
        }
    }

    /// <exception cref="RetriableException">Always thrown. The next call connects again.</exception>
    private void DisconnectAndThrow(JsonElement reply)
    {
        _clientId = null;
        var error = GetErrorText(reply);
        if (error.StartsWith("401", StringComparison.Ordinal))
        {
            client.EndSession();
        }

        throw new RetriableException($"Salesforce ends the connection for events: {error}");
    }

    private IReadOnlyList<ChannelEvent> TakeEvents(JsonElement response)
    {
        var events = new List<ChannelEvent>();
        foreach (var message in response.EnumerateArray())
        {
            if (message.GetProperty("channel").GetString() == channel && message.TryGetProperty("data", out var data))
            {
                events.Add(new ChannelEvent(data, data.GetProperty("event").GetProperty("replayId")));
            }
        }

        if (events.Count > 0)
        {
            _replayId = events[^1].ReplayId;
        }

        return events;
    }

    private async Task<JsonElement> SendAsync(
        Dictionary<string, object?> message, TimeSpan? timeout, CancellationToken cancellation)
    {
        _messageId++;
        message["id"] = _messageId.ToString(System.Globalization.CultureInfo.InvariantCulture);
        try
        {
            using var response = await client.SendAsync(
                HttpMethod.Post,
                $"/cometd/{await client.GetApiVersionAsync(cancellation)}",
                new[] { message },
                cancellation,
                timeout);
            return response.RootElement.Clone();
        }
        catch (SalesforceException e) when (e.Status is 400 or 403)
        {
            throw new RetriableException(e.Message, e);
        }
    }
}
