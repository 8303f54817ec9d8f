using System.Buffers;
using MQTTnet.Adapter;
using MQTTnet.Packets;
using MQTTnet.Protocol;

namespace Milena.Connectors.Mqtt;

/// <summary>A message that the broker has sent.</summary>
internal sealed class IncomingMessage(MqttPublishPacket packet, IMqttChannelAdapter connection)
{
    public MqttPublishPacket Packet { get; } = packet;

    public byte[] Payload { get; } = packet.Payload.ToArray();

    public DateTimeOffset Time { get; } = DateTimeOffset.UtcNow;

    /// <summary>The connection that last delivered this message. The acknowledgement must be sent on it.</summary>
    public IMqttChannelAdapter Connection { get; set; } = connection;

    /// <summary>Whether the message's record has been written to the Kafka topic.</summary>
    public bool IsWritten { get; set; }
}

/// <summary>
/// Buffers messages between the broker and the topic. Messages with QoS 1 and 2 are acknowledged when they are in the
/// topic.
/// </summary>
/// <remarks>
/// If the broker has kept the session, it redelivers unacknowledged messages on the next connection. The inbox detects
/// messages that it already has, so they do not produce duplicate records.
/// </remarks>
internal sealed class Inbox
{
    public const int MaxMessages = 10_000;
    private const long MaxBytes = 16 << 20;

    private readonly Lock _lock = new();
    private readonly Queue<IncomingMessage> _waiting = [];
    private readonly Dictionary<ushort, IncomingMessage> _unacknowledged = [];
    private readonly SemaphoreSlim _messageAdded = new(0);
    private long _bytes;

    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _waiting.Count;
            }
        }
    }

    /// <summary>Whether the buffer is full, so that reading from the broker must pause.</summary>
    public bool IsFull
    {
        get
        {
            lock (_lock)
            {
                return _waiting.Count >= MaxMessages || _bytes >= MaxBytes;
            }
        }
    }

    public async Task AddAsync(MqttPublishPacket packet, IMqttChannelAdapter connection, CancellationToken cancellation)
    {
        IncomingMessage? redelivered = null;
        lock (_lock)
        {
            var needsAck = packet.QualityOfServiceLevel != MqttQualityOfServiceLevel.AtMostOnce;
            var original = needsAck && packet.Dup ? _unacknowledged.GetValueOrDefault(packet.PacketIdentifier) : null;
            if (original is not null && original.Packet.Topic == packet.Topic)
            {
                original.Connection = connection;
                redelivered = original;
            }
            else
            {
                var message = new IncomingMessage(packet, connection);
                if (needsAck)
                {
                    _unacknowledged[packet.PacketIdentifier] = message;
                }

                _waiting.Enqueue(message);
                _bytes += message.Payload.Length;
                if (_messageAdded.CurrentCount == 0)
                {
                    _messageAdded.Release();
                }
            }
        }

        if (redelivered is { IsWritten: true })
        {
            await AcknowledgeAsync(redelivered, cancellation);
        }
    }

    /// <summary>The next messages; empty if none come within the given time.</summary>
    public async ValueTask<IReadOnlyList<IncomingMessage>> TakeAsync(
        int max, TimeSpan timeout, CancellationToken cancellation)
    {
        var messages = DequeueMessages(max);
        if (messages.Count == 0)
        {
            await _messageAdded.WaitAsync(timeout, cancellation);
            messages = DequeueMessages(max);
        }

        return messages;
    }

    /// <summary>Acknowledges a message whose record is in its topic, so that the broker may forget it.</summary>
    public async Task AcknowledgeAsync(IncomingMessage message, CancellationToken cancellation)
    {
        var id = message.Packet.PacketIdentifier;
        var isExactlyOnce = message.Packet.QualityOfServiceLevel == MqttQualityOfServiceLevel.ExactlyOnce;
        IMqttChannelAdapter connection;
        lock (_lock)
        {
            message.IsWritten = true;
            if (_unacknowledged.GetValueOrDefault(id) != message)
            {
                // The broker has forgotten the session.
                return;
            }

            connection = message.Connection;
            if (!isExactlyOnce)
            {
                // With QoS 1, the broker may reuse the id as soon as it has the acknowledgement. With QoS 2, the id
                // stays in use until the broker sends PUBREL.
                _unacknowledged.Remove(id);
            }
        }

        try
        {
            MqttPacketWithIdentifier ack = isExactlyOnce ? new MqttPubRecPacket() : new MqttPubAckPacket();
            ack.PacketIdentifier = id;
            await connection.SendPacketAsync(ack, cancellation);
        }
        catch (Exception) when (!cancellation.IsCancellationRequested)
        {
            // The connection is lost. Keep tracking the message, so that it is acknowledged when the broker redelivers
            // it on the next connection.
            lock (_lock)
            {
                _unacknowledged.TryAdd(id, message);
            }
        }
    }

    /// <summary>Frees the id of a QoS 2 message that the broker has released and will not send again.</summary>
    public void Release(ushort id)
    {
        lock (_lock)
        {
            _unacknowledged.Remove(id);
        }
    }

    /// <summary>
    /// Forgets all packet ids when the broker starts a new session, because that session reuses the ids.
    /// </summary>
    public void ForgetSession()
    {
        lock (_lock)
        {
            _unacknowledged.Clear();
        }
    }

    private List<IncomingMessage> DequeueMessages(int max)
    {
        lock (_lock)
        {
            var messages = new List<IncomingMessage>(Math.Min(max, _waiting.Count));
            while (messages.Count < max && _waiting.TryDequeue(out var message))
            {
                messages.Add(message);
                _bytes -= message.Payload.Length;
            }

            return messages;
        }
    }
}
