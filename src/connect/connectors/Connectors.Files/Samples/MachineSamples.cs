using System.Globalization;
using Milena.Connect.Api;
using static Milena.Connectors.Files.SampleParts;

namespace Milena.Connectors.Files;

/// <summary>Sample records about sensors, devices and logs.</summary>
internal static class MachineSamples
{
    private const string LowercaseLetters = "abcdefghijklmnopqrstuvwxyz";
    private const int DeviceCount = 100;

    private static readonly string[] Events =
        ["session opened for user", "connection closed by peer", "job finished", "configuration reloaded", "disk usage above limit",
            "authentication failed"];
    private static readonly Schema Source = Schema.OfStruct("source", Text("ip"), Int("port"));
    private static readonly Schema Destination = Schema.OfStruct("destination", Text("ip"), Int("port"));

    public static IReadOnlyDictionary<string, SampleKind> All { get; } = new Dictionary<string, SampleKind>
    {
        ["sensors"] = DefineSensors(),
        ["device_information"] = DefineDeviceInformation(),
        ["siem_logs"] = DefineSiemLogs(),
        ["syslog_logs"] = DefineSyslogLogs(),
    };

    private static SampleKind DefineSensors() => SampleKind.Of(
        "sensors",
        keyField: "sensorid",
        [Text("sensorid"), Time("time"), Double("temperature"), Double("humidity")],
        (_, random) =>
        [
            $"sensor_{random.Between(1, 20)}", // sensorid
            DateTime.UtcNow, // time
            Math.Round(15 + (random.NextDouble() * 15), 2), // temperature
            Math.Round(30 + (random.NextDouble() * 50), 1), // humidity
        ]);

    private static SampleKind DefineDeviceInformation() => SampleKind.Of(
        "device_information.device_information",
        keyField: "device_ip",
        [Text("device_ip"), Text("mac_address"), Text("owner")],
        (_, random) =>
        {
            var number = random.Next(DeviceCount);
            return
            [
                GetDeviceAddress(number), // device_ip
                GetMacAddress(number), // mac_address
                Person.Of(number).FullName, // owner
            ];
        });

    private static SampleKind DefineSiemLogs() => SampleKind.Of(
        "siem_logs.siem_logs",
        keyField: "hostname",
        [
            Text("hostname"),
            Text("action"),
            Text("l4"),
            Text("access_group"),
            new("source", Source),
            new("destination", Destination),
        ],
        (_, random) =>
        [
            GetDeviceAddress(random.Next(DeviceCount)), // hostname
            random.Pick("allow", "deny"), // action
            random.Pick("tcp", "udp"), // l4
            random.Pick("office", "guests", "servers", "printers"), // access_group
            new Struct(Source)
            {
                ["ip"] = GetDeviceAddress(random.Next(DeviceCount)),
                ["port"] = random.Between(49_152, 65_535),
            },
            new Struct(Destination)
            {
                ["ip"] = GetDeviceAddress(random.Next(DeviceCount)),
                ["port"] = random.Pick(22, 53, 443, 5432, 9092),
            },
        ]);

    private static SampleKind DefineSyslogLogs() => SampleKind.Of(
        "syslogs.syslog_logs",
        keyField: "host",
        [
            Text("name"),
            Text("type"),
            Text("message"),
            Text("host"),
            Text("version"),
            Text("tag"),
            Int("level"),
            Text("facility"),
            Int("severity"),
            Text("appName"),
            Text("remoteAddress"),
            Text("rawMessage"),
            Text("processId"),
            Text("messageId"),
            Text("deviceVendor"),
            Text("deviceProduct"),
            Text("deviceVersion"),
            Long("ts"),
        ],
        (number, random) =>
        {
            var message = random.Pick(Events);
            var program = random.Pick("sshd", "backup", "nginx", "systemd");
            return
            [
                random.Letters(LowercaseLetters, 6), // name
                random.Pick("RFC3164", "RFC5424"), // type
                message, // message
                GetDeviceAddress(random.Next(10)), // host
                "1", // version
                random.Pick("production", "staging"), // tag
                random.Between(0, 191), // level
                random.Pick("daemon", "auth", "local0"), // facility
                random.Between(0, 7), // severity
                program, // appName
                random.IpAddress(), // remoteAddress
                $"{program}: {message}", // rawMessage
                random.Between(300, 32_767).ToString(CultureInfo.InvariantCulture), // processId
                random.Between(100, 999).ToString(CultureInfo.InvariantCulture), // messageId
                random.Letters(LowercaseLetters, 5), // deviceVendor
                random.Letters(LowercaseLetters, 5), // deviceProduct
                $"{random.Between(1, 5)}.0", // deviceVersion
                EpochMs(TimeAtStep(number, 250)), // ts
            ];
        });

    private static string GetDeviceAddress(int number) => $"192.0.2.{number + 1}";

    private static string GetMacAddress(int number)
    {
        var octets = Enumerable.Range(0, 6).Select(index => ((number * 37) + (index * 59)) % 256);
        return string.Join('-', octets.Select(octet => octet.ToString("X2", CultureInfo.InvariantCulture)));
    }
}
