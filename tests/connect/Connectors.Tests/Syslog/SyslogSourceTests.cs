using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Syslog;
using Milena.Connectors.Tests.Mqtt;
using Milena.Support;

namespace Milena.Connectors.Tests.Syslog;

public class SyslogSourceTests
{
    private readonly int _port = FreePorts.One();

    [SkippableTheory]
    [Trait("Set", "Full")]
    [InlineData("UDP", "RFC5424", "-d", "--rfc5424")]
    [InlineData("UDP", "RFC3164", "-d", "--rfc3164")]
    [InlineData("TCP", "RFC5424", "-T", "--rfc5424", "--octet-count")]
    [InlineData("TCP", "RFC3164", "-T", "--rfc3164")]
    public async Task Messages_of_logger_become_records(string protocol, string type, params string[] options)
    {
        RequireProgram("/usr/bin/logger", "bsdutils");
        await using var source = await CreateSource(protocol).StartAsync();
        var before = DateTime.UtcNow;

        Run("/usr/bin/logger",
        [
            "-n", "127.0.0.1", "-P", $"{_port}", .. options, "-t", "shop", "-p", "local0.warning", "Größe: 5",
        ]);
        var record = Assert.Single(await source.ReadAsync(1));

        var value = (Struct)record.Value!;
        Assert.Equal(
            ("syslog", type, 16, 4, "shop", "Größe: 5", "127.0.0.1"),
            (record.Topic, value["type"], value["facility"], value["level"], value["tag"] ?? value["appName"],
                value["message"],
                value["remoteAddress"]));
        Assert.Equal(record.Key, value["host"]);
        Assert.InRange((DateTime)value["date"]!, before.AddSeconds(-2), DateTime.UtcNow);
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task Messages_of_rsyslog_become_records()
    {
        RequireProgram("/usr/sbin/rsyslogd", "rsyslog");
        await using var source = await CreateSource("TCP").StartAsync();
        var folder = Directory.CreateTempSubdirectory("milena-rsyslog-").FullName;
        File.WriteAllText(
            Path.Combine(folder, "conf"),
            $"global(workDirectory=\"{folder}\")\nmodule(load=\"imuxsock\" SysSock.Use=\"off\")\ninput(type=\"imuxsock\" Socket=\"{folder}/log\")\n"
            + $"*.* action(type=\"omfwd\" target=\"127.0.0.1\" port=\"{_port}\" protocol=\"tcp\" TCP_Framing=\"octet-counted\" template=\"RSYSLOG_SyslogProtocol23Format\")\n");
        using var program = Process.Start(
            "/usr/sbin/rsyslogd", ["-n", "-f", Path.Combine(folder, "conf"), "-i", Path.Combine(folder, "pid")]);
        try
        {
            Wait.Until(() => File.Exists(Path.Combine(folder, "log")), () => "rsyslogd listens");
            Run("/usr/bin/logger", "-u", Path.Combine(folder, "log"), "-t", "shop", "one");
            var records = await source.ReadUntilAsync(
                read => read.Any(record => (string?)((Struct)record.Value!)["message"] == "one"));

            Assert.Contains(records, record => (string?)((Struct)record.Value!)["appName"] == "shop");
        }
        finally
        {
            program.Kill();
            await program.WaitForExitAsync();
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task Messages_are_split_only_above_the_maximum_frame_size()
    {
        await using var source = await CreateSource("TCP").StartAsync();
        using (var sender = new TcpClient("127.0.0.1", _port))
        {
            var stream = sender.GetStream();
            await stream.WriteAsync(
                Encoding.ASCII.GetBytes(
                    $"<13>{new string('a', 65_536)}\n<13>{new string('b', Framing.MaxBytes)}\n<13>cut"));
        }

        var messages = (await source.ReadAsync(4))
            .Select(record => (string)((Struct)record.Value!)["message"]!)
            .ToList();

        // The prefix "<13>" takes 4 bytes of the frame, so the second message overflows by 4 bytes.
        Assert.Equal([65_536, Framing.MaxBytes - 4, 4, 3], messages.Select(message => message.Length));
        Assert.Equal("cut", messages[3]);
    }

    [Fact]
    public async Task Messages_are_received_over_TLS()
    {
        var folder = Directory.CreateTempSubdirectory("milena-syslog-").FullName;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=logs", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllText(Path.Combine(folder, "logs.pem"), certificate.ExportCertificatePem());
        File.WriteAllText(Path.Combine(folder, "logs.key"), key.ExportPkcs8PrivateKeyPem());
        await using var source = await CreateSource(
            "TCPSSL",
            ("syslog.ssl.cert.chain.path", Path.Combine(folder, "logs.pem")),
            ("syslog.ssl.key.path", Path.Combine(folder, "logs.key"))).StartAsync();

        // Keep the connection open. Closing it with the server's TLS session tickets unread would cause a TCP reset,
        // which could lose the message.
        using var sender = new TcpClient("127.0.0.1", _port);
        await using var stream =
            new SslStream(sender.GetStream(), false, (_, server, _, _) => server!.Subject == "CN=logs");
        await stream.AuthenticateAsClientAsync("logs");
        await stream.WriteAsync("8 <13>safe"u8.ToArray());

        Assert.Equal("safe", ((Struct)Assert.Single(await source.ReadAsync(1)).Value!)["message"]);
        Directory.Delete(folder, recursive: true);
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task Datagrams_beyond_the_buffers_are_counted_as_dropped()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "only Linux counts them");
        const int Sent = 1000;
        await using var source = await CreateSource("UDP").StartAsync();
        using var sender = new UdpClient("127.0.0.1", _port);
        var message = Encoding.ASCII.GetBytes(new string('x', 60_000));
        for (var i = 0; i < Sent; i++)
        {
            await sender.SendAsync(message);
        }

        var records = await source.ReadUntilAsync(read => read.Count + source.Dropped.Sum(drop => drop.Count) >= Sent);

        Assert.NotEmpty(source.Dropped);
        Assert.Equal(Sent - records.Count, source.Dropped.Sum(drop => drop.Count));
    }

    [Fact]
    public async Task A_message_whose_connection_breaks_is_counted_as_dropped()
    {
        await using var source = await CreateSource("TCP").StartAsync();
        using var sender = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(true, 0) };
        await sender.ConnectAsync(IPAddress.Loopback, _port);
        await sender.SendAsync("<13>whole\n<13>cut"u8.ToArray());
        await source.ReadAsync(1);

        sender.Close(0);

        Assert.Empty(await source.ReadUntilAsync(_ => !source.Dropped.IsEmpty));
        Assert.Equal([("TCP from 127.0.0.1", "The connection broke after 7 bytes of a message.", 1L)], source.Dropped);
    }

    [Theory]
    [InlineData("POST", " HTTP/1.1\r\nHost: page.test\r\n\r\n<13>forged\n", 0)]
    [InlineData("PUT", "", Framing.MaxBytes)]
    public async Task An_http_request_is_dropped(string method, string rest, int length)
    {
        await using var source = await CreateSource("TCP").StartAsync();
        using var sender = new TcpClient("127.0.0.1", _port);

        await sender.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"{method} /{rest}".PadRight(length, 'a')));

        Assert.Empty(await source.ReadUntilAsync(read => read.Count > 0 || !source.Dropped.IsEmpty));
        Assert.Equal(
            [("TCP from 127.0.0.1", "The connection is closed, because it begins with an HTTP request.", 1L)],
            source.Dropped);
    }

    [Fact]
    public async Task Start_fails_and_names_the_port_if_it_is_in_use()
    {
        using var other = new UdpClient(new IPEndPoint(IPAddress.Loopback, _port));
        await using var source = CreateSource("UDP");

        var error = await Assert.ThrowsAsync<ConnectException>(() => source.StartAsync());

        Assert.Contains($"cannot listen on 127.0.0.1:{_port} (UDP)", error.Message, StringComparison.Ordinal);
    }

    private static void RequireProgram(string program, string package)
    {
        Assert.True(
            File.Exists(program) || Environment.GetEnvironmentVariable("CI") is null,
            $"The package {package} is missing.");
        Skip.IfNot(File.Exists(program), $"the package {package} is missing");
    }

    private static void Run(string program, params string[] arguments)
    {
        using var process = Process.Start(program, arguments);
        Assert.True(process.WaitForExit(Wait.Timeout), $"{program} does not end.");
        Assert.Equal(0, process.ExitCode);
    }

    private RunningSource CreateSource(string protocol, params (string Name, string Value)[] settings) =>
        new(() => new SyslogSourceConnector(),
        [
            ("syslog.port", $"{_port}"),
            ("syslog.listener", protocol),
            .. settings,
        ]);
}
