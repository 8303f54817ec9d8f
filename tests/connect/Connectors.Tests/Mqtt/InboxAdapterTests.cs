using System.Net;
using System.Security.Cryptography.X509Certificates;
using Milena.Connectors.Mqtt;
using Milena.Support;
using MQTTnet.Adapter;
using MQTTnet.Formatter;
using MQTTnet.Packets;

namespace Milena.Connectors.Tests.Mqtt;

public sealed class InboxAdapterTests
{
    [Fact]
    public async Task While_the_inbox_is_full_nothing_is_read_and_each_ping_gets_one_response()
    {
        var end = new MqttDisconnectPacket();
        var messages = Enumerable.Range(0, Inbox.MaxMessages + 1).Select(_ => new MqttPublishPacket { Topic = "heat" });
        var inbox = new Inbox();
        using var adapter = new InboxAdapter(
            new Connection(new Queue<MqttPacket>([.. messages, new MqttPingRespPacket(), end])), inbox);

        var receiving = adapter.ReceivePacketAsync(default);
        await adapter.SendPacketAsync(new MqttPingReqPacket(), default);

        Assert.IsType<MqttPingRespPacket>(await receiving.InTime());
        Assert.Equal(Inbox.MaxMessages, inbox.Count);

        await inbox.TakeAsync(int.MaxValue, TimeSpan.Zero, default);
        Assert.Same(end, await adapter.ReceivePacketAsync(default).InTime());
        Assert.Equal(1, inbox.Count);
    }

    private sealed class Connection(Queue<MqttPacket> incoming) : IMqttChannelAdapter
    {
        public long BytesReceived => 0;

        public long BytesSent => 0;

        public X509Certificate2 ClientCertificate => throw new NotSupportedException();

        public EndPoint RemoteEndPoint => throw new NotSupportedException();

        public EndPoint LocalEndPoint => throw new NotSupportedException();

        public bool IsSecureConnection => false;

        public MqttPacketFormatterAdapter PacketFormatterAdapter => throw new NotSupportedException();

        public Task ConnectAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task DisconnectAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task SendPacketAsync(MqttPacket packet, CancellationToken cancellationToken) => Task.CompletedTask;

        public Task<MqttPacket> ReceivePacketAsync(CancellationToken cancellationToken) =>
            Task.FromResult(incoming.Dequeue());

        public void ResetStatistics() => throw new NotSupportedException();

        public void Dispose() => incoming.Clear();
    }
}
