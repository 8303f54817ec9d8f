using System.Globalization;
using Milena.Connect.Api;
using MQTTnet;
using MQTTnet.Exceptions;
using MQTTnet.Packets;
using MQTTnet.Protocol;

namespace Milena.Connectors.Mqtt;

/// <summary>Publishes records in their order. Offsets are committed when the broker has confirmed the messages.</summary>
internal sealed class MqttSinkTask : SinkTask
{
    /// <summary>The maximum number of messages in flight. Brokers close the connection when there are too many.</summary>
    private const int MostAtOnce = 20;

    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(2);

    /// <summary>The records of the current batch that are already published or rejected, so that a retry skips them.</summary>
    private readonly HashSet<RecordOrigin> _published = [];

    private ISinkTaskContext _context = null!;
    private Broker _broker = null!;
    private TopicNames _topics = null!;
    private MqttQualityOfServiceLevel _qos;
    private bool _isRetained;
    private bool _isWaiting;
    private bool _takesProperties;
    private int _atOnce = MostAtOnce;
    private IMqttClient? _client;

    public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        var task = config.Settings.GetValueOrDefault(MqttSourceConnector.Task) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : 0;
        (_context, _topics, _broker) = (context, new TopicNames(config), new Broker(config, $"milena-{context.ConnectorName}", task));
        (_qos, _isRetained, _takesProperties) =
            ((MqttQualityOfServiceLevel)MqttConfig.QosOf(config), config.IsSet(MqttConfig.Retained), config.GetString(MqttConfig.Version) == "5");
        return Task.CompletedTask;
    }

    public override async ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (records.Count == 0)
        {
            return;
        }

        try
        {
            var client = await ConnectAsync(cancellation);
            foreach (var some in records.Where(record => !_published.Contains(record.Origin)).Chunk(_atOnce))
            {
                await PublishAsync(client, some, cancellation);
            }
        }
        catch (Exception e)
            when (e is MqttCommunicationException or MqttClientNotConnectedException or MqttClientDisconnectedException or OperationCanceledException
                    or RetriableException
                && !cancellation.IsCancellationRequested)
        {
            _isWaiting = true;
            _context.Tell("broker", $"Waits for {_broker.Name}: {e.GetBaseException().Message}");
            throw e as RetriableException ?? new RetriableException($"{_broker.Name} is away: {e.GetBaseException().Message}", e);
        }

        _published.Clear();
        if (_isWaiting)
        {
            _isWaiting = false;
            _context.Tell("broker", null);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        if (_client is { IsConnected: true } client)
        {
            try
            {
                using var limited = new CancellationTokenSource(Farewell);
                await client.DisconnectAsync(
                    new MqttClientDisconnectOptions { SessionExpiryInterval = client.Options.SessionExpiryInterval }, limited.Token);
            }
            catch (Exception e) when (e is MqttCommunicationException or MqttClientNotConnectedException or OperationCanceledException)
            {
                // The connection is already closed.
            }
        }

        _client?.Dispose();
        await base.DisposeAsync();
    }

    private async ValueTask<IMqttClient> ConnectAsync(CancellationToken cancellation)
    {
        if (_client is { IsConnected: true })
        {
            return _client;
        }

        _client?.Dispose();
        _client = new MqttClientFactory().CreateMqttClient();
        var session = await _broker.ConnectAsync(_client, cancellation);
        // With QoS 2, send one message at a time: brokers order messages by the second exchange, whose order this task does not control.
        _atOnce = _qos == MqttQualityOfServiceLevel.ExactlyOnce
            ? 1
            : Math.Min(MostAtOnce, session.ReceiveMaximum is > 0 and var most ? most : MostAtOnce);
        return _client;
    }

    /// <summary>Sends messages one after the other, and waits for the answers to all of them.</summary>
    private async Task PublishAsync(IMqttClient client, IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        using var limited = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limited.CancelAfter(client.Options.Timeout);
        var answers = new List<(SinkRecord Record, Task<MqttClientPublishResult> Answer)>(records.Count);
        foreach (var record in records)
        {
            answers.Add((record, TryPublishAsync(client, record, limited.Token)));
        }

        // Wait for all answers, so that it is known which messages arrived if one fails.
        await ((Task)Task.WhenAll(answers.Select(one => one.Answer))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Exception? away = null;
        foreach (var (record, answer) in answers)
        {
            if (answer.Exception?.InnerException is DataException wrong)
            {
                await _context.RejectAsync(record, wrong, cancellation);
            }
            else if (!answer.IsCompletedSuccessfully)
            {
                away ??= answer.Exception?.InnerException
                    ?? new TimeoutException($"The broker has not confirmed a message within {client.Options.Timeout.TotalSeconds:0.#} s.");
                continue;
            }
            else if (answer.Result is { IsSuccess: false } refused)
            {
                await _context.RejectAsync(
                    record, new ConnectException($"{_broker.Name} refuses the message: {refused.ReasonCode} {refused.ReasonString}"), cancellation);
            }

            _published.Add(record.Origin);
        }

        if (away is not null)
        {
            throw new RetriableException(away.GetBaseException().Message, away);
        }
    }

    private async Task<MqttClientPublishResult> TryPublishAsync(IMqttClient client, SinkRecord record, CancellationToken cancellation)
    {
        var message = new MqttApplicationMessage
        {
            Topic = _topics.Of(record),
            PayloadSegment = new ArraySegment<byte>(Payload.Of(record.ValueSchema, record.Value)),
            QualityOfServiceLevel = _qos,
            Retain = _isRetained,
            UserProperties = _takesProperties && record.Headers.Count > 0
                ? [.. record.Headers.Select(one => new MqttUserProperty(one.Name, (ReadOnlyMemory<byte>)Payload.Of(one.Schema, one.Value)))]
                : null,
        };
        return await client.PublishAsync(message, cancellation);
    }
}
