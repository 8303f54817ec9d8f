using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Support;
using MQTTnet;
using MQTTnet.Protocol;

namespace Milena.Connectors.Tests.Mqtt;

/// <summary>A Mosquitto MQTT broker for a single test.</summary>
internal sealed class Mosquitto : IDisposable
{
    private const string Program = "/usr/sbin/mosquitto";

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-mqtt-").FullName;
    private Process? _process;

    /// <param name="listener">The configuration lines for the broker's only listener.</param>
    public Mosquitto(string listener = "allow_anonymous true")
    {
        Assert.True(
            File.Exists(Program) || Environment.GetEnvironmentVariable("CI") is null,
            "The package mosquitto is missing.");
        Skip.IfNot(File.Exists(Program), "the package mosquitto is missing");
        File.WriteAllText(
            Path.Combine(_folder, "conf"),
            $"user {Environment.UserName}\npersistence true\npersistence_location {_folder}/\nmax_queued_messages 0\nset_tcp_nodelay true\nlog_dest file {_folder}/log\nlog_type all\nlistener {Port} 127.0.0.1\n{listener}\n");
        Start();
    }

    public int Port { get; } = FreePorts.One();

    public string Address => $"tcp://127.0.0.1:{Port}";

    /// <summary>The broker's log, which includes client connections and subscriptions.</summary>
    private string Log
    {
        get
        {
            using var file = new StreamReader(
                new FileStream(Path.Combine(_folder, "log"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
            return file.ReadToEnd();
        }
    }

    /// <summary>Waits until the log matches the pattern at least the given number of times.</summary>
    public Task UntilLoggedAsync(string pattern, int times = 1) =>
        Wait.UntilAsync(() => Regex.Count(Log, pattern) >= times, () => Log, pattern);

    public void Start()
    {
        _process = Process.Start(
            new ProcessStartInfo(Program, ["-c", Path.Combine(_folder, "conf")]) { RedirectStandardError = true })!;
        Wait.Until(() => ServerProcess.Listens(Port), () => $"mosquitto responds: {Log}");
    }

    /// <summary>Stops the broker gracefully with SIGTERM, so that it persists its sessions.</summary>
    public void Stop()
    {
        using var process = _process!;
        using var kill = Process.Start(
            "kill", ["-TERM", process.Id.ToString(System.Globalization.CultureInfo.InvariantCulture)]);
        Assert.True(process.WaitForExit(Wait.Timeout), "mosquitto does not end.");
        _process = null;
    }

    /// <summary>Connects a new MQTT 5 client for the test to use.</summary>
    public async Task<IMqttClient> ConnectAsync()
    {
        var client = new MqttClientFactory().CreateMqttClient();
        await client.ConnectAsync(
            new MqttClientOptionsBuilder()
                .WithTcpServer("127.0.0.1", Port)
                .WithProtocolVersion(MQTTnet.Formatter.MqttProtocolVersion.V500)
                .WithTlsOptions(tls => tls.UseTls(false)).Build());
        return client;
    }

    /// <summary>Publishes messages with QoS 1, and waits for their acknowledgements.</summary>
    public Task PublishAsync(string topic, params string[] texts) =>
        PublishAsync(MqttQualityOfServiceLevel.AtLeastOnce, topic, texts);

    /// <summary>Publishes messages with the given QoS. With QoS 2, the messages of one call may be reordered.</summary>
    public async Task PublishAsync(MqttQualityOfServiceLevel qos, string topic, params string[] texts)
    {
        using var client = await ConnectAsync();
        foreach (var chunk in texts.Chunk(20))
        {
            await Task.WhenAll(
                chunk.Select(
                    text =>
                        client.PublishAsync(
                            new MqttApplicationMessage
                            {
                                Topic = topic,
                                PayloadSegment = Encoding.UTF8.GetBytes(text),
                                QualityOfServiceLevel = qos
                            })));
        }

        await client.DisconnectAsync();
    }

    /// <summary>
    /// Subscribes to the filter, and returns a listener that records the messages received from now on.
    /// </summary>
    public async Task<Listener> ListenAsync(string filter)
    {
        var listener = new Listener(await ConnectAsync());
        await listener.SubscribeAsync(filter);
        return listener;
    }

    public void Dispose()
    {
        if (_process is not null)
        {
            Stop();
        }

        Directory.Delete(_folder, recursive: true);
    }

    internal sealed class Listener(IMqttClient client) : IDisposable
    {
        private readonly Recorded<MqttApplicationMessage> _messages = [];

        public IReadOnlyList<MqttApplicationMessage> Messages => [.. _messages];

        public async Task SubscribeAsync(string filter)
        {
            client.ApplicationMessageReceivedAsync += received =>
            {
                _messages.Add(received.ApplicationMessage);
                return Task.CompletedTask;
            };
            await client.SubscribeAsync(filter, MqttQualityOfServiceLevel.ExactlyOnce);
        }

        public async Task<IReadOnlyList<string>> WhenCountAsync(int count) =>
            [
                .. (await _messages.WhenCountAsync(count))
                    .Select(message => $"{message.Topic}={message.ConvertPayloadToString()}"),
            ];

        public void Dispose() => client.Dispose();
    }
}
