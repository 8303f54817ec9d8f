using System.Globalization;
using Milena.Connect.Api;
using static Milena.Connectors.Files.SampleParts;

namespace Milena.Connectors.Files;

/// <summary>Sample records about sensors, devices and logs.</summary>
internal static class MachineSamples
{
    private const string Small = "abcdefghijklmnopqrstuvwxyz";
    private const int DeviceCount = 100;

    private static readonly string[] Events =
        ["session opened for user", "connection closed by peer", "job finished", "configuration reloaded", "disk usage above limit",
            "authentication failed"];
    private static readonly Schema Source = Schema.OfStruct("source", Text("ip"), Int("port"));
    private static readonly Schema Destination = Schema.OfStruct("destination", Text("ip"), Int("port"));

    public static IReadOnlyDictionary<string, SampleKind> All { get; } = new Dictionary<string, SampleKind>
    {
        ["sensors"] = SampleKind.Of("sensors", "sensorid", [Text("sensorid"), Time("time"), Double("temperature"), Double("humidity")], (_, random) =>
            [$"sensor_{random.Between(1, 20)}", DateTime.UtcNow, Math.Round(15 + (random.NextDouble() * 15), 2),
                Math.Round(30 + (random.NextDouble() * 50), 1)]),
        ["device_information"] = SampleKind.Of("device_information.device_information", "device_ip",
            [Text("device_ip"), Text("mac_address"), Text("owner")], (_, random) =>
        {
            var number = random.Next(DeviceCount);
            return [DeviceOf(number),
                string.Join('-', Enumerable.Range(0, 6).Select(part => ((number * 37) + (part * 59)) % 256)
                    .Select(part => part.ToString("X2", CultureInfo.InvariantCulture))), Person.Of(number).FullName];
        }),
        ["siem_logs"] = SampleKind.Of("siem_logs.siem_logs", "hostname",
            [Text("hostname"), Text("action"), Text("l4"), Text("access_group"), new("source", Source), new("destination", Destination)],
            (_, random) =>
        [
            DeviceOf(random.Next(DeviceCount)), random.Pick("allow", "deny"), random.Pick("tcp", "udp"),
            random.Pick("office", "guests", "servers", "printers"),
            new Struct(Source) { ["ip"] = DeviceOf(random.Next(DeviceCount)), ["port"] = random.Between(49_152, 65_535) },
            new Struct(Destination) { ["ip"] = DeviceOf(random.Next(DeviceCount)), ["port"] = random.Pick(22, 53, 443, 5432, 9092) },
        ]),
        ["syslog_logs"] = SampleKind.Of(
            "syslogs.syslog_logs",
            "host",
            [
                Text("name"), Text("type"), Text("message"), Text("host"), Text("version"), Text("tag"), Int("level"), Text("facility"),
                Int("severity"), Text("appName"), Text("remoteAddress"), Text("rawMessage"),
                Text("processId"), Text("messageId"), Text("deviceVendor"), Text("deviceProduct"), Text("deviceVersion"), Long("ts"),
            ],
            (number, random) =>
            {
                var message = random.Pick(Events);
                var program = random.Pick("sshd", "backup", "nginx", "systemd");
                return
                [
                    random.Letters(Small, 6), random.Pick("RFC3164", "RFC5424"), message, DeviceOf(random.Next(10)), "1",
                    random.Pick("production", "staging"), random.Between(0, 191), random.Pick("daemon", "auth", "local0"),
                    random.Between(0, 7), program, random.Address(), $"{program}: {message}", random.Between(300, 32_767)
                        .ToString(CultureInfo.InvariantCulture), random.Between(100, 999).ToString(CultureInfo.InvariantCulture),
                    random.Letters(Small, 5), random.Letters(Small, 5), $"{random.Between(1, 5)}.0", EpochMs(Step(number, 250)),
                ];
            }),
    };

    private static string DeviceOf(int number) => $"192.0.2.{number + 1}";
}
