using System.Globalization;
using Milena.Platform;
using MQTTnet.Packets;
using MQTTnet.Protocol;

namespace Milena.Connectors.Mqtt;

/// <summary>
/// Converts messages to records, and acknowledges each message once its record is written to the topic.
/// </summary>
internal sealed class MqttSourceTask : SourceTask
{
    private const string ClientIdKey = "client";
    private const string SubscriptionsKey = "subscribed";
    private const int MaxRecords = 1000;

    /// <summary>
    /// Polls are short at first, because brokers send only a few messages and then wait for their acknowledgements.
    /// </summary>
    private static readonly Backoff PollBackoff = new(TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(500));

    private readonly Queue<(SourceRecord Record, IncomingMessage Message)> _inFlight = [];
    private readonly Inbox _inbox = new();
    private Dictionary<string, object?> _partition = [];
    private Dictionary<string, object?> _offset = [];
    private IReadOnlyList<Subscription> _subscriptions = [];
    private Subscriber? _subscriber;
    private long _emptyPolls;

    public override async Task StartAsync(
        ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        var taskIndex = GetIntSetting(MqttSourceConnector.TaskIndexKey, 0);
        var taskCount = GetIntSetting(MqttSourceConnector.TaskCountKey, 1);
        var broker = new Broker(config, $"milena-{context.ConnectorName}", taskIndex);
        var qos = MqttConfig.GetQos(config);
        _subscriptions = Subscription.ForTask(Subscription.FromConfig(config), taskIndex, taskCount);
        _partition = new Dictionary<string, object?> { [ClientIdKey] = broker.ClientId };
        List<string> filters = [.. _subscriptions.Select(subscription => subscription.Filter).Distinct()];

        // The offset stores the subscriptions, so that unwanted ones can be removed: the broker keeps them with the
        // session but cannot list them.
        var storedOffset = await context.FindOffsetAsync(_partition, cancellation);
        var prefix = $"{qos}\n";
        string[] previousFilters = [];
        if (storedOffset?.GetValueOrDefault(SubscriptionsKey) is string stored
            && stored.StartsWith(prefix, StringComparison.Ordinal))
        {
            previousFilters = stored[prefix.Length..].Split('\n');
        }

        _offset = new Dictionary<string, object?> { [SubscriptionsKey] = prefix + string.Join('\n', filters) };
        _subscriber = new Subscriber(
            broker, filters, previousFilters, qos, _inbox, reason => context.ReportFailure("broker", reason));
        _subscriber.Start();

        int GetIntSetting(string name, int defaultValue) =>
            config.Settings.GetValueOrDefault(name) is { } text
                ? int.Parse(text, CultureInfo.InvariantCulture)
                : defaultValue;
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        var timeout = _inFlight.Count > 0 ? PollBackoff.GetDelay(_emptyPolls + 1) : PollBackoff.Max;
        var messages = await _inbox.TakeAsync(MaxRecords, timeout, cancellation);
        if (messages.Count == 0)
        {
            _emptyPolls++;
            await _subscriber!.ThrowIfFailedAsync();
            return [];
        }

        _emptyPolls = 0;
        var records = new List<SourceRecord>(messages.Count);
        foreach (var message in messages)
        {
            var record = CreateRecord(message);
            records.Add(record);
            if (message.Packet.QualityOfServiceLevel != MqttQualityOfServiceLevel.AtMostOnce)
            {
                _inFlight.Enqueue((record, message));
            }
        }

        return records;
    }

    public override async ValueTask ArrivedAsync(IReadOnlyList<SourceRecord> records, CancellationToken cancellation)
    {
        foreach (var record in records)
        {
            if (_inFlight.TryPeek(out var next) && ReferenceEquals(next.Record, record))
            {
                _inFlight.Dequeue();
                await _inbox.AcknowledgeAsync(next.Message, cancellation);
            }
        }
    }

    public override async ValueTask DisposeAsync()
    {
        if (_subscriber is { } subscriber)
        {
            await subscriber.DisposeAsync();
        }

        await base.DisposeAsync();
    }

    private SourceRecord CreateRecord(IncomingMessage message)
    {
        var packet = message.Packet;
        List<Header> headers =
        [
            new("mqtt.topic", Schema.String, packet.Topic),
            new("mqtt.message.id", Schema.Int32, (int)packet.PacketIdentifier),
            new("mqtt.qos", Schema.Int32, (int)packet.QualityOfServiceLevel),
            new("mqtt.retained", Schema.Boolean, packet.Retain),
            new("mqtt.duplicate", Schema.Boolean, packet.Dup),
        ];
        if (!string.IsNullOrEmpty(packet.ContentType))
        {
            headers.Add(new Header("mqtt.content.type", Schema.String, packet.ContentType));
        }

        if (!string.IsNullOrEmpty(packet.ResponseTopic))
        {
            headers.Add(new Header("mqtt.response.topic", Schema.String, packet.ResponseTopic));
        }

        if (packet.CorrelationData is { Length: > 0 } correlation)
        {
            headers.Add(new Header("mqtt.correlation.data", Schema.Bytes, correlation));
        }

        headers.AddRange(
            (packet.UserProperties ?? [])
                .Select(property => new Header(property.Name, Schema.String, property.ReadValueAsString())));
        return new SourceRecord(
            _partition, _offset, Subscription.GetTargetTopic(_subscriptions, packet.Topic), Schema.Bytes,
            message.Payload, Schema.String, packet.Topic,
            Timestamp: message.Time)
        {
            Headers = headers
        };
    }
}
