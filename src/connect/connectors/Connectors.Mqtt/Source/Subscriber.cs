using Milena.Platform;
using MQTTnet;
using MQTTnet.Packets;
using MQTTnet.Protocol;

namespace Milena.Connectors.Mqtt;

/// <summary>Keeps a connection with its subscriptions, and reconnects when it is lost.</summary>
/// <param name="wanted">The topic filters to subscribe to.</param>
/// <param name="subscribed">
/// Filters that an earlier task has subscribed to: the broker may still have its session.
/// </param>
/// <param name="reportFailure">Called with the reason for waiting, or with null when connected.</param>
internal sealed class Subscriber(
    Broker broker,
    IReadOnlyList<string> wanted,
    IReadOnlyList<string> subscribed,
    int qos,
    Inbox inbox,
    Action<string?> reportFailure) : IAsyncDisposable
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = new();
    private readonly InboxAdapterFactory _adapters = new(inbox);
    private IReadOnlyList<string> _subscribed = subscribed;
    private Task _connectionLoop = Task.CompletedTask;
    private volatile Exception? _failure;

    /// <summary>
    /// Starts the connection loop. A lost connection is thrown as retriable, which makes the loop reconnect.
    /// </summary>
    public void Start() =>
        _connectionLoop = SupervisedLoop.Restarts(
            (error, _) => reportFailure($"Waits for {broker.Name}: {error.Message}"))
            .Unless(error => error is not RetriableException, error => _failure = error)
            .Start(async () => throw new RetriableException(await RunConnectionAsync()), _stopping.Token);

    /// <exception cref="ConnectException">The broker has refused the connection or a subscription.</exception>
    public Task ThrowIfFailedAsync() => _failure is { } failure ? Task.FromException(failure) : Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _connectionLoop;
        _stopping.Dispose();
    }

    /// <returns>Why the connection has ended.</returns>
    private async Task<string> RunConnectionAsync()
    {
        var connectionLost = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var client = new MqttClientFactory().CreateMqttClient(_adapters);
        client.DisconnectedAsync += disconnect =>
        {
            if (disconnect.ClientWasConnected)
            {
                var reason = disconnect.ReasonString
                    ?? disconnect.Exception?.GetBaseException().Message ?? disconnect.Reason.ToString();
                connectionLost.TrySetResult($"the connection was lost: {reason}");
            }

            return Task.CompletedTask;
        };
        var session = await broker.ConnectAsync(client, _stopping.Token);
        try
        {
            await SubscribeAsync(client, session.IsSessionPresent);
            reportFailure(null);
            return await connectionLost.Task.WaitAsync(_stopping.Token);
        }
        catch (Exception e) when (e is not ConnectException && !_stopping.IsCancellationRequested)
        {
            throw new RetriableException(e.GetBaseException().Message, e);
        }
        finally
        {
            await DisconnectAsync(client);
        }
    }

    /// <summary>
    /// Subscribes only to filters that the session lacks: a repeated subscription would make the broker send all
    /// retained messages again.
    /// </summary>
    private async Task SubscribeAsync(IMqttClient client, bool isSessionPresent)
    {
        var existing = isSessionPresent ? _subscribed : [];
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        timeout.CancelAfter(client.Options.Timeout);
        if (existing.Except(wanted).ToList() is { Count: > 0 } unwanted)
        {
            await client.UnsubscribeAsync(new MqttClientUnsubscribeOptions { TopicFilters = unwanted }, timeout.Token);
        }

        if (wanted.Except(existing).ToList() is { Count: > 0 } missing)
        {
            var result = await client.SubscribeAsync(
                new MqttClientSubscribeOptions { TopicFilters = [.. missing.Select(CreateTopicFilter)] },
                timeout.Token);
            if (result.Items.FirstOrDefault(item => item.ResultCode > MqttClientSubscribeResultCode.GrantedQoS2)
                is { } rejected)
            {
                throw new ConnectException(
                    $"{broker.Name} refuses the subscription to {rejected.TopicFilter.Topic}: {rejected.ResultCode}");
            }
        }

        _subscribed = wanted;
    }

    private MqttTopicFilter CreateTopicFilter(string topic) =>
        new() { Topic = topic, QualityOfServiceLevel = (MqttQualityOfServiceLevel)qos, RetainAsPublished = false };

    /// <summary>Disconnects cleanly, so that the broker does not publish the will message.</summary>
    private static async Task DisconnectAsync(IMqttClient client)
    {
        if (!client.IsConnected)
        {
            return;
        }

        try
        {
            using var timeout = new CancellationTokenSource(CloseTimeout);
            // Ping first: its response shows that the broker has processed the earlier acknowledgements, which the
            // disconnect could otherwise overtake.
            await client.PingAsync(timeout.Token);
            await client.DisconnectAsync(
                new MqttClientDisconnectOptions { SessionExpiryInterval = client.Options.SessionExpiryInterval },
                timeout.Token);
        }
        catch (Exception e)
            when (e is MQTTnet.Exceptions.MqttCommunicationException or OperationCanceledException
                or MQTTnet.Exceptions.MqttClientNotConnectedException)
        {
            // The connection is already closed.
        }
    }
}
