using System.Net;
using System.Security.Cryptography.X509Certificates;
using MQTTnet;
using MQTTnet.Adapter;
using MQTTnet.Diagnostics.Logger;
using MQTTnet.Formatter;
using MQTTnet.Implementations;
using MQTTnet.Packets;

namespace Milena.Connectors.Mqtt;

/// <summary>
/// Takes messages off a connection before MQTTnet sees them, because it would acknowledge them at once and buffer any
/// number of them.
/// </summary>
/// <remarks>
/// While the inbox is full, nothing is read, so that backpressure makes the broker wait. MQTTnet's pings get a local
/// response, so that it does not drop the connection.
/// </remarks>
internal sealed class InboxAdapter(IMqttChannelAdapter connection, Inbox inbox) : IMqttChannelAdapter
{
    private static readonly TimeSpan FullInboxPollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The number of pings that the broker has not responded to.</summary>
    private int _pendingPings;

    /// <summary>
    /// The number of pings that this adapter answered itself. The broker's later responses to those pings are dropped.
    /// </summary>
    private int _locallyAnsweredPings;

    public long BytesReceived => connection.BytesReceived;

    public long BytesSent => connection.BytesSent;

    public X509Certificate2 ClientCertificate => connection.ClientCertificate;

    public EndPoint RemoteEndPoint => connection.RemoteEndPoint;

    public EndPoint LocalEndPoint => connection.LocalEndPoint;

    public bool IsSecureConnection => connection.IsSecureConnection;

    public MqttPacketFormatterAdapter PacketFormatterAdapter => connection.PacketFormatterAdapter;

    public Task ConnectAsync(CancellationToken cancellationToken) => connection.ConnectAsync(cancellationToken);

    public Task DisconnectAsync(CancellationToken cancellationToken) => connection.DisconnectAsync(cancellationToken);

    public Task SendPacketAsync(MqttPacket packet, CancellationToken cancellationToken)
    {
        if (packet is MqttPingReqPacket)
        {
            Interlocked.Increment(ref _pendingPings);
        }

        return connection.SendPacketAsync(packet, cancellationToken);
    }

    public async Task<MqttPacket> ReceivePacketAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            while (inbox.IsFull)
            {
                if (Volatile.Read(ref _pendingPings) > _locallyAnsweredPings)
                {
                    _locallyAnsweredPings++;
                    return new MqttPingRespPacket();
                }

                await Task.Delay(FullInboxPollInterval, cancellationToken);
            }

            var packet = await connection.ReceivePacketAsync(cancellationToken);
            switch (packet)
            {
                case MqttPublishPacket message:
                    await inbox.AddAsync(message, connection, cancellationToken);
                    break;
                case MqttPingRespPacket:
                    Interlocked.Decrement(ref _pendingPings);
                    if (_locallyAnsweredPings == 0)
                    {
                        return packet;
                    }

                    _locallyAnsweredPings--;
                    break;
                case MqttPubRelPacket released:
                    inbox.Release(released.PacketIdentifier);
                    return packet;
                case MqttConnAckPacket { IsSessionPresent: false }:
                    inbox.ForgetSession();
                    return packet;
                default:
                    return packet;
            }
        }
    }

    public void ResetStatistics() => connection.ResetStatistics();

    public void Dispose() => connection.Dispose();
}

internal sealed class InboxAdapterFactory(Inbox inbox) : IMqttClientAdapterFactory
{
    private readonly MqttClientAdapterFactory _defaultFactory = new();

    public IMqttChannelAdapter CreateClientAdapter(
        MqttClientOptions options, MqttPacketInspector packetInspector, IMqttNetLogger logger) =>
        new InboxAdapter(_defaultFactory.CreateClientAdapter(options, packetInspector, logger), inbox);
}
