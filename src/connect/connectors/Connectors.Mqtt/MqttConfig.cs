using Milena.Connect.Common;

namespace Milena.Connectors.Mqtt;

/// <summary>
/// The settings that the source and the sink share. They use the names of Confluent's connector; the names of Lenses'
/// Stream Reactor connector are accepted as aliases.
/// </summary>
internal static class MqttConfig
{
    public const string Servers = "mqtt.server.uri";
    public const string User = "mqtt.username";
    public const string Secret = "mqtt.password";
    public const string ClientId = "mqtt.client.id";
    public const string Version = "mqtt.version";
    public const string CleanSession = "mqtt.clean.session.enabled";
    public const string ConnectTimeout = "mqtt.connect.timeout.seconds";
    public const string KeepAlive = "mqtt.keepalive.interval.seconds";
    public const string Qos = "mqtt.qos";
    public const string TrustStore = "mqtt.ssl.trust.store.path";
    public const string TrustStoreSecret = "mqtt.ssl.trust.store.password";
    public const string KeyStore = "mqtt.ssl.key.store.path";
    public const string KeyStoreSecret = "mqtt.ssl.key.store.password";
    public const string KeySecret = "mqtt.ssl.key.password";
    public const string WillTopic = "mqtt.will.topic";
    public const string WillMessage = "mqtt.will.message";
    public const string WillQos = "mqtt.will.qos";
    public const string WillRetained = "mqtt.will.retained";
    public const string Retained = "mqtt.retained.enabled";

    /// <summary>The KCQL statements that say what is read and where it goes.</summary>
    public const string Kcql = "connect.mqtt.kcql";

    /// <summary>The file with the private key, if the certificate's file does not contain it.</summary>
    public const string KeyFile = "connect.mqtt.ssl.key";

    private const string ConnectTimeoutMs = "connect.mqtt.timeout";
    private const string KeepAliveMs = "connect.mqtt.keep.alive";

    /// <summary>Stream Reactor's names for the same settings.</summary>
    private static readonly Dictionary<string, string> StreamReactorNames = new()
    {
        [Servers] = "connect.mqtt.hosts",
        [User] = "connect.mqtt.username",
        [Secret] = "connect.mqtt.password",
        [ClientId] = "connect.mqtt.client.id",
        [CleanSession] = "connect.mqtt.clean",
        [Qos] = "connect.mqtt.service.quality",
        [TrustStore] = "connect.mqtt.ssl.ca.cert",
        [KeyStore] = "connect.mqtt.ssl.cert",
        [Retained] = "connect.mqtt.retained.messages",
    };

    /// <param name="own">The settings that only the source or only the sink has.</param>
    public static ConfigDefinition Define(params IReadOnlyList<ConfigKey> own)
    {
        List<ConfigKey> keys =
        [
            new(Servers, ConfigType.List, "The brokers, tried in this order: tcp://host:1883, ssl://host:8883, ws://host/mqtt or wss://host/mqtt.")
            {
                Importance = ConfigImportance.High, Group = "Connection"
            },
            new(User, ConfigType.String, "The user's name.")
            {
                Importance = ConfigImportance.High,
                Group = "Connection",
            },
            new(Secret, ConfigType.Password, "The user's password.")
            {
                Importance = ConfigImportance.High,
                Group = "Connection",
            },
            new(ClientId, ConfigType.String, "By which the broker knows this connector. Left out, it is made of the connector's name.")
            {
                Group = "Connection"
            },
            new(Version, ConfigType.String, "The version of the protocol.")
            {
                Default = "3.1.1",
                Group = "Connection",
                Importance = ConfigImportance.Low,
                AllowedValues = ["3.1.1", "5"]
            },
            new(
                CleanSession, ConfigType.Boolean,
                "Whether the broker forgets the connector when it goes. With false, it keeps messages of QoS 1 and 2 until the connector comes back.")
            {
                Default = "true", Group = "Connection"
            },
            new(ConnectTimeout, ConfigType.Int, "How long to wait for a response from the broker.")
            {
                Default = "30",
                Group = "Connection",
                Importance = ConfigImportance.Low,
                FindProblem = ConfigChecks.AtLeast(1)
            },
            new(KeepAlive, ConfigType.Int, "After how long without a message the connection is tested.")
            {
                Default = "60",
                Group = "Connection",
                Importance = ConfigImportance.Low,
                FindProblem = ConfigChecks.AtLeast(1)
            },
            new(
                TrustStore, ConfigType.String,
                "A file with the certificates that the broker's may be signed with: PEM or PKCS#12. Left out, the system's count.")
            {
                IsPath = true, Group = "TLS"
            },
            new(TrustStoreSecret, ConfigType.Password, "The password of that file.") { Group = "TLS" },
            new(KeyStore, ConfigType.String, "A file with the connector's certificate and its private key: PEM or PKCS#12.")
            {
                IsPath = true, Group = "TLS"
            },
            new(KeyStoreSecret, ConfigType.Password, "The password of that file.") { Group = "TLS" },
            new(KeySecret, ConfigType.Password, "The password of the private key in a PEM file.") { Group = "TLS" },
            new(WillTopic, ConfigType.String, "Where the broker announces that the connector's connection was lost.")
            {
                Group = "Will", Importance = ConfigImportance.Low
            },
            new(WillMessage, ConfigType.String, "What it announces there.")
            {
                Default = "",
                Group = "Will",
                Importance = ConfigImportance.Low,
            },
            new(WillQos, ConfigType.Int, "The quality of service of the announcement.")
            {
                Default = "0", Group = "Will", Importance = ConfigImportance.Low, FindProblem = FindQosProblem
            },
            new(WillRetained, ConfigType.Boolean, "Whether the broker keeps the announcement for later subscribers.")
            {
                Default = "false", Group = "Will", Importance = ConfigImportance.Low
            },
            .. own,
        ];
        ConfigDefinition all = [];
        all.AddRange(keys);
        all.AddRange(keys.Where(key => StreamReactorNames.ContainsKey(key.Name))
            .Select(
                key => CreateStreamReactorKey(StreamReactorNames[key.Name], key.Type, $"As {key.Name}.") with
                {
                    IsPath = key.IsPath,
                }));
        all.Add(
            CreateStreamReactorKey(
                KeyFile,
                ConfigType.String,
                $"The private key, where {StreamReactorNames[KeyStore]} has only the certificate.") with
            {
                IsPath = true,
            });
        all.Add(CreateStreamReactorKey(ConnectTimeoutMs, ConfigType.Long, $"As {ConnectTimeout}, in milliseconds."));
        all.Add(CreateStreamReactorKey(KeepAliveMs, ConfigType.Long, $"As {KeepAlive}, in milliseconds."));
        return all;
    }

    /// <summary>The quality of service, with the default of Confluent's connector.</summary>
    public static ConfigKey QosKey(string documentation) =>
        new(Qos, ConfigType.Int, documentation)
        {
            Default = "0",
            Importance = ConfigImportance.High,
            Group = "Messages",
            FindProblem = FindQosProblem
        };

    /// <summary>
    /// Reads a setting, preferring its Stream Reactor alias. Returns null if the value is missing or empty.
    /// </summary>
    public static string? FindWithAlias(this ConfigValues config, string name)
    {
        if (StreamReactorNames.TryGetValue(name, out var alias) && config.Find(alias) is { Length: > 0 } aliasValue)
        {
            return aliasValue;
        }

        var value = config.Find(name);
        return string.IsNullOrEmpty(value) ? null : value;
    }

    public static bool IsEnabled(this ConfigValues config, string name) =>
        config.FindWithAlias(name) is { } text && bool.Parse(text);

    /// <summary>Checks the settings that the source and the sink share.</summary>
    public static IReadOnlyList<ConfigProblem> FindProblems(ConfigValues config) =>
        [
            .. ConfigChecks.CatchProblems(Servers, () => _ = new Broker(config, "check")),
            .. ConfigChecks.CatchProblems(Qos, () => GetQos(config)),
        ];

    public static int GetQos(ConfigValues config)
    {
        var text = config.FindWithAlias(Qos)!;
        if (text is not ("0" or "1" or "2"))
        {
            throw new ConfigException(Qos, text, "Value must be 0, 1 or 2");
        }

        return text[0] - '0';
    }

    public static TimeSpan GetConnectTimeout(ConfigValues config) =>
        GetDuration(config, ConnectTimeoutMs, ConnectTimeout);

    /// <summary>Returns the keep-alive interval, rounded up to whole seconds as MQTT requires.</summary>
    public static TimeSpan GetKeepAlive(ConfigValues config)
    {
        var seconds = Math.Ceiling(GetDuration(config, KeepAliveMs, KeepAlive).TotalSeconds);
        return TimeSpan.FromSeconds(Math.Clamp(seconds, 1, ushort.MaxValue));
    }

    /// <summary>Adds default converters that keep payloads unchanged, unless the user has named others.</summary>
    public static Dictionary<string, string?> WithConverters(this IReadOnlyDictionary<string, string?> settings)
    {
        var result = settings.ToDictionary();
        result.TryAdd("key.converter", "org.apache.kafka.connect.storage.StringConverter");
        result.TryAdd("value.converter", "org.apache.kafka.connect.converters.ByteArrayConverter");
        return result;
    }

    private static ConfigKey CreateStreamReactorKey(string name, ConfigType type, string documentation) =>
        new(name, type, documentation)
        {
            Group = "Stream Reactor",
            Importance = ConfigImportance.Low,
            IsVisible = config => config.Find(name) is not null
        };

    private static TimeSpan GetDuration(ConfigValues config, string millisecondsKey, string secondsKey)
    {
        if (config.Find(millisecondsKey) is not null)
        {
            return config.GetMs(millisecondsKey);
        }

        return TimeSpan.FromSeconds(config.GetLong(secondsKey));
    }

    private static string? FindQosProblem(object value) => (int)value is < 0 or > 2 ? "Value must be 0, 1 or 2" : null;
}
