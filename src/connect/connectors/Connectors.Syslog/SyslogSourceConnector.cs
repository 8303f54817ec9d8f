using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Milena.Connect.Api;
using Milena.Connect.Common;
using Milena.Platform;
using Milena.Platform.Text;

namespace Milena.Connectors.Syslog;

/// <summary>Receives syslog messages of network devices and programs.</summary>
[Plugin("io.confluent.connect.syslog.SyslogSourceConnector")]
public sealed class SyslogSourceConnector : SourceConnector
{
    internal const string Port = "syslog.port";
    internal const string Protocol = "syslog.listener";
    internal const string Address = "syslog.listen.address";
    internal const string Topic = "topic";
    internal const string Zone = "syslog.time.zone";
    private const string CertificateChainPath = "syslog.ssl.cert.chain.path";
    private const string PrivateKeyPath = "syslog.ssl.key.path";
    private const string KeySecret = "syslog.ssl.key.password";
    private const string OldTopic = "topic.prefix";
    private const string ReverseDns = "syslog.reverse.dns.remote.ip";

    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } =
    [
        new(Port, ConfigType.Int, "The port to listen on. Devices send to 514, for which the program needs special rights.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = "Listener",
            FindProblem = ConfigChecks.Between(1, 65535)
        },
        new(Protocol, ConfigType.String, "How messages come.")
        {
            Default = "UDP",
            Importance = ConfigImportance.High,
            Group = "Listener",
            AllowedValues = ["UDP", "TCP", "TCPSSL"]
        },
        new(Address, ConfigType.String, "The address of this machine to listen on: 0.0.0.0 for all of them.")
        {
            Default = "127.0.0.1", Group = "Listener",
            FindProblem = FindAddressProblem
        },
        new(Topic, ConfigType.String, "The topic that the messages go to.")
        {
            Default = "syslog", Importance = ConfigImportance.High, Group = "Messages"
        },
        new(OldTopic, ConfigType.String, "The old name of topic.")
        {
            Importance = ConfigImportance.Low,
            Group = "Messages",
            IsVisible = config => config.Find(OldTopic) is not null
        },
        new(Zone, ConfigType.String, "The time zone of messages that name none, such as Europe/Oslo. Left out, that of this machine.")
        {
            Group = "Messages",
            FindProblem = FindZoneProblem
        },
        new(CertificateChainPath, ConfigType.String, "For TCPSSL: a PEM file with the certificate and those that it is signed with.")
        {
            IsPath = true, Group = "TLS"
        },
        new(PrivateKeyPath, ConfigType.String, "For TCPSSL: a PEM file with the private key.")
        {
            IsPath = true,
            Group = "TLS",
        },
        new(KeySecret, ConfigType.Password, "The password of the private key.") { Group = "TLS" },
        new(ReverseDns, ConfigType.Boolean, "Not supported: remoteAddress has the address of the sender.")
        {
            Default = "false", Importance = ConfigImportance.Low, Group = "Listener"
        },
    ];

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        new(ConfigChecks.CatchProblems(CertificateChainPath, () => ReadTlsOptions(config)));

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        const string Warning = $"{ReverseDns} is not supported: remoteAddress has the address of the sender.";
        context.ReportStatus("names", config.GetBoolean(ReverseDns) ? Warning : null);
        return Task.CompletedTask;
    }

    /// <summary>A single task, because only one listener can bind the port.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation)
    {
        var settings = _settings.ToDictionary();
        settings.TryAdd("key.converter", "org.apache.kafka.connect.storage.StringConverter");
        return new([settings]);
    }

    public override SourceTask CreateTask() => new SyslogSourceTask();

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (offset is not null)
        {
            throw new ConnectException("Messages come when they are sent: there are no offsets to set.");
        }
    }

    internal static string GetTopic(ConfigValues config)
    {
        if (config.Settings.GetValueOrDefault(Topic) is null && config.Find(OldTopic) is { } oldTopic)
        {
            return oldTopic;
        }

        return config.GetString(Topic);
    }

    /// <returns>Null for plain text.</returns>
    /// <exception cref="ConfigException">A file cannot be read.</exception>
    internal static SslServerAuthenticationOptions? ReadTlsOptions(ConfigValues config)
    {
        if (!config.GetString(Protocol).Equals("TCPSSL", StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        var chain = config.Find(CertificateChainPath);
        var key = config.Find(PrivateKeyPath);
        if (chain is null || key is null)
        {
            throw new ConfigException($"{Protocol}=TCPSSL needs {CertificateChainPath} and {PrivateKeyPath}.");
        }

        try
        {
            var chainPem = TextFile.ReadPem(chain);
            var keyPem = TextFile.ReadPem(key);
            using var fromPem = LoadPemCertificate(chainPem, keyPem, config.Find(KeySecret));
            X509Certificate2Collection issuers = [];
            issuers.ImportFromPem(chainPem);

            // Load the key again from PKCS #12, because TLS on Windows does not accept a key that exists only in
            // memory.
            var certificate = X509CertificateLoader.LoadPkcs12(fromPem.Export(X509ContentType.Pkcs12), null);
            return new SslServerAuthenticationOptions
            {
                ServerCertificateContext = SslStreamCertificateContext.Create(certificate, issuers, offline: true)
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new ConfigException(CertificateChainPath, chain, e.Message);
        }
    }

    private static X509Certificate2 LoadPemCertificate(string chainPem, string keyPem, string? password)
    {
        if (string.IsNullOrWhiteSpace(password))
        {
            return X509Certificate2.CreateFromPem(chainPem, keyPem);
        }

        return X509Certificate2.CreateFromEncryptedPem(chainPem, keyPem, password);
    }

    private static string? FindAddressProblem(object value) =>
        IPAddress.TryParse((string)value, out _) ? null : "An IP address is needed";

    private static string? FindZoneProblem(object value)
    {
        var exists = TimeZoneInfo.TryFindSystemTimeZoneById(ZoneIds.ToSystemId((string)value), out _);
        return exists ? null : "There is no such time zone";
    }
}
