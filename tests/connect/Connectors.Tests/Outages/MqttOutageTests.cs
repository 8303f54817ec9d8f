using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Milena.Connect.Api;
using Milena.Connectors.Mqtt;
using Milena.Connectors.Tests.Mqtt;

namespace Milena.Connectors.Tests.Outages;

[Trait("Set", "Full")]
public sealed class MqttOutageTests
{
    [SkippableTheory]
    [MemberData(nameof(ServiceOutageTests.Cases), MemberType = typeof(ServiceOutageTests))]
    public async Task No_valid_record_is_lost_or_duplicated(Outage outage, int seed)
    {
        var acl = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(acl, "topic readwrite #\nuser reader\ntopic read #\n");

            // With a queue without a limit, Debian's Mosquitto closes the connection after each message that it
            // refuses.
            using var broker = new Mosquitto(
                $"allow_anonymous true\nacl_file {acl}\nmessage_size_limit 500\nmax_packet_size {Target.MaxPacket}\nmax_queued_messages 10000");
            using var link = new FaultyLink(broker.Port);
            using var listener = await broker.ListenAsync("#");

            await OutageScenario.RunAsync(new Target(link, listener), outage, seed);
        }
        finally
        {
            File.Delete(acl);
        }
    }

    private sealed class Target(FaultyLink link, Mosquitto.Listener listener) : SinkTarget
    {
        public const int MaxPacket = 1000;

        public override SinkConnector Connector => new MqttSinkConnector();

        public override IEnumerable<(string Name, string Value)> Settings =>
            [
                ("mqtt.server.uri", $"tcp://127.0.0.1:{link.Port}"),
                ("mqtt.version", "5"),
                ("mqtt.qos", "1"),
                ("mqtt.connect.timeout.seconds", "600"),
            ];

        /// <remarks>A bad record is above one of the broker's two limits.</remarks>
        public override SinkRecord Record(int id, bool isBad)
        {
            var length = 500;
            if (isBad)
            {
                length = id % 2 == 0 ? 501 : MaxPacket;
            }

            return base.Record(id, isBad) with { Value = $"{id}".PadRight(length) };
        }

        public override Task<ActiveOutage> BeginAsync(Outage outage) => Task.FromResult(outage switch
        {
            Outage.ReadOnly or Outage.Unknown =>
                new ActiveOutage(
                    () => Task.CompletedTask, [("mqtt.username", outage == Outage.ReadOnly ? "reader" : "stranger")]),
            Outage.Full => UseFullBroker(),
            Outage.Slow => link.Begin(outage, [("mqtt.connect.timeout.seconds", "1")]),
            _ => link.Begin(outage),
        });

        public override async Task<IEnumerable<int>> ReadIdsAsync(int last)
        {
            List<int> ids = [];
            while (!ids.Contains(last))
            {
                var messages = await listener.WhenCountAsync(ids.Count + 1);
                ids =
                [
                    .. messages.Select(message => int.Parse(message["orders=".Length..], CultureInfo.InvariantCulture)),
                ];
            }

            return ids;
        }

        /// <summary>Mosquitto never reports a quota, so a mock does.</summary>
        private static ActiveOutage UseFullBroker()
        {
            var full = new TcpListener(IPAddress.Loopback, 0);
            full.Start();
            _ = Task.Factory.StartNew(
                () => ReportQuota(full), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            return ActiveOutage.Until(full.Dispose, [("mqtt.server.uri", $"tcp://{full.LocalEndpoint}")]);
        }

        /// <summary>Serves one client until it disconnects.</summary>
        private static void ReportQuota(TcpListener broker)
        {
            const int Connect = 1, Publish = 3, Ping = 12, Disconnect = 14;
            const byte QuotaExceeded = 0x97;
            using var client = broker.AcceptTcpClient();
            using var reader = new BinaryReader(client.GetStream());
            for (var type = reader.ReadByte() >> 4; type != Disconnect; type = reader.ReadByte() >> 4)
            {
                var body = reader.ReadBytes(reader.Read7BitEncodedInt());
                client.GetStream().Write(type switch
                {
                    Connect => [0x20, 3, 0, 0, 0],

                    // The packet id follows the topic.
                    Publish => [0x40, 3, .. body.AsSpan(2 + body[1], 2), QuotaExceeded],
                    Ping => [0xD0, 0],
                    _ => Array.Empty<byte>(),
                });
            }
        }
    }
}
