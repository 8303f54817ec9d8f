using System.Globalization;
using System.Text;
using MQTTnet;
using MQTTnet.Exceptions;
using MQTTnet.Packets;
using MQTTnet.Protocol;

namespace Milena.Connectors.Mqtt;

/// <summary>
/// Publishes records in their order. Offsets are committed when the broker has confirmed the messages.
/// </summary>
internal sealed class MqttSinkTask() : BatchSinkTask("broker")
{
    /// <summary>
    /// The maximum number of messages in flight. Brokers close the connection when there are too many.
    /// </summary>
    private const int MaxConcurrency = 20;

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The reason code for a packet that is too large. Mosquitto uses it for a message above its
    /// <c>message_size_limit</c>.
    /// </summary>
    private const MqttClientPublishReasonCode PacketTooLarge = (MqttClientPublishReasonCode)0x95;

    private Broker _broker = null!;
    private TopicNames _topics = null!;
    private MqttQualityOfServiceLevel _qos;
    private bool _isRetained;
    private bool _supportsProperties;
    private int _maxInFlight = MaxConcurrency;
    private uint? _maxPacketBytes;
    private IMqttClient? _client;

    protected override string Destination => _broker.Name;

    public override async ValueTask DisposeAsync()
    {
        if (_client is { IsConnected: true } client)
        {
            try
            {
                using var timeout = new CancellationTokenSource(CloseTimeout);
                await client.DisconnectAsync(
                    new MqttClientDisconnectOptions { SessionExpiryInterval = client.Options.SessionExpiryInterval },
                    timeout.Token);
            }
            catch (Exception e)
                when (e is MqttCommunicationException or MqttClientNotConnectedException or OperationCanceledException)
            {
                // The connection is already closed.
            }
        }

        _client?.Dispose();
        await base.DisposeAsync();
    }

    protected override Task StartAsync(ConfigValues config, CancellationToken cancellation)
    {
        var taskSetting = config.Settings.GetValueOrDefault(MqttSourceConnector.TaskIndexKey);
        var task = taskSetting is null ? 0 : int.Parse(taskSetting, CultureInfo.InvariantCulture);
        _topics = new TopicNames(config);
        _broker = new Broker(config, $"milena-{Context.ConnectorName}", task);
        _qos = (MqttQualityOfServiceLevel)MqttConfig.GetQos(config);
        _isRetained = config.IsEnabled(MqttConfig.Retained);
        _supportsProperties = config.GetString(MqttConfig.Version) == "5";
        return Task.CompletedTask;
    }

    protected override async Task WriteAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        try
        {
            var client = await ConnectAsync(cancellation);
            foreach (var batch in records.Chunk(_maxInFlight))
            {
                await PublishAsync(client, batch, cancellation);
            }
        }
        catch (Exception e) when (IsConnectionFailure(e) && !cancellation.IsCancellationRequested)
        {
            throw new RetriableException(e.GetBaseException().Message, e);
        }
    }

    private static bool IsConnectionFailure(Exception error) =>
        error is MqttCommunicationException or MqttClientNotConnectedException or MqttClientDisconnectedException
            or OperationCanceledException;

    private async ValueTask<IMqttClient> ConnectAsync(CancellationToken cancellation)
    {
        if (_client is { IsConnected: true })
        {
            return _client;
        }

        _client?.Dispose();
        _client = new MqttClientFactory().CreateMqttClient();
        var session = await _broker.ConnectAsync(_client, cancellation);
        _maxPacketBytes = session.MaximumPacketSize is > 0 ? session.MaximumPacketSize : null;

        // With QoS 2, send one message at a time: brokers order messages by their PUBREL packets, and this task does
        // not control the order of those packets.
        var brokerLimit = session.ReceiveMaximum is > 0 ? session.ReceiveMaximum.Value : MaxConcurrency;
        _maxInFlight = _qos == MqttQualityOfServiceLevel.ExactlyOnce ? 1 : Math.Min(MaxConcurrency, brokerLimit);
        return _client;
    }

    /// <summary>Sends messages one after the other, and waits for the responses to all of them.</summary>
    private async Task PublishAsync(
        IMqttClient client, IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(client.Options.Timeout);
        var sends = records.Select(record => (Record: record, Task: SendAsync(client, record, timeout.Token))).ToList();

        // Wait for all responses, so that it is known which messages arrived if one fails.
        await Task.WhenAll(sends.Select(send => send.Task)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var (record, send) in sends)
        {
            if (send.IsCompletedSuccessfully)
            {
                MarkDone(record);
            }
        }

        foreach (var (record, send) in sends.Where(send => !send.Task.IsCompletedSuccessfully))
        {
            var error = send.Exception?.InnerException
                ?? new TimeoutException(
                    $"The broker has not confirmed a message within {client.Options.Timeout.TotalSeconds:0.#} s.");
            if (error is not DataException cause)
            {
                throw error as ConnectException ?? new RetriableException(error.GetBaseException().Message, error);
            }

            await RejectAsync(record, cause, cancellation);
        }
    }

    private async Task SendAsync(IMqttClient client, SinkRecord record, CancellationToken cancellation)
    {
        var message = new MqttApplicationMessage
        {
            Topic = _topics.GetTopic(record),
            PayloadSegment = new ArraySegment<byte>(Payload.ToBytes(record.ValueSchema, record.Value)),
            QualityOfServiceLevel = _qos,
            Retain = _isRetained,
            UserProperties = CreateUserProperties(record),
        };

        // Check the size here: the broker would close the connection on an oversized packet, which looks like an
        // outage.
        if (_maxPacketBytes is { } max && GetPacketSize(message) > max)
        {
            throw new DataException(
                $"The message has {GetPacketSize(message)} bytes, and {_broker.Name} takes packets of {max}.");
        }

        var result = await client.PublishAsync(message, cancellation);
        if (!result.IsSuccess)
        {
            var reason = $"{_broker.Name} refuses the message: {result.ReasonCode} {result.ReasonString}";
            throw result.ReasonCode switch
            {
                MqttClientPublishReasonCode.TopicNameInvalid or MqttClientPublishReasonCode.PayloadFormatInvalid
                    or PacketTooLarge =>
                    new DataException(reason),
                MqttClientPublishReasonCode.QuotaExceeded => new RetriableException(reason),
                _ => new ConnectException(reason),
            };
        }
    }

    private List<MqttUserProperty>? CreateUserProperties(SinkRecord record)
    {
        if (!_supportsProperties || record.Headers.Count == 0)
        {
            return null;
        }

        var properties = record.Headers.Select(header =>
            new MqttUserProperty(header.Name, (ReadOnlyMemory<byte>)Payload.ToBytes(header.Schema, header.Value)));
        return [.. properties];
    }

    /// <summary>The size of the PUBLISH packet in MQTT 5.</summary>
    private long GetPacketSize(MqttApplicationMessage message)
    {
        const int PacketTypeBytes = 1;
        const int StringLengthBytes = 2;
        const long PropertyIdBytes = 1;

        var properties = message.UserProperties?.Sum(GetPropertySize) ?? 0;
        var packetId = _qos == MqttQualityOfServiceLevel.AtMostOnce ? 0 : sizeof(ushort);
        var topic = StringLengthBytes + Encoding.UTF8.GetByteCount(message.Topic);
        var body = topic + packetId + AddLengthPrefix(properties) + message.Payload.Length;
        return PacketTypeBytes + AddLengthPrefix(body);

        static long GetPropertySize(MqttUserProperty property) =>
            PropertyIdBytes
            + StringLengthBytes + Encoding.UTF8.GetByteCount(property.Name)
            + StringLengthBytes + property.ValueBuffer.Length;

        // The prefix is a varint with 7 bits in each byte.
        static long AddLengthPrefix(long bytes) => bytes + 1 + (long.Log2(bytes) / 7);
    }
}
