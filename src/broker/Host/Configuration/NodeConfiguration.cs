using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using Akka.Configuration;
using Milena.Security.Authentication;
using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Host.Telemetry;
using Milena.RestProxy;
using Milena.Security.Auditing;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>Everything a node is started with: file, environment and command line laid over the defaults, checked once.</summary>
/// <param name="NodeId"><see cref="NodeIdDecision.NoId"/> for <c>auto</c>, until the node has found its cluster.</param>
/// <param name="QuorumListen">Null for the port above that of <paramref name="ClusterListen"/>.</param>
/// <param name="MetricsListen">Null for none.</param>
/// <param name="RegistryListen">For the schema registry; null for none.</param>
/// <param name="RestListen">For the REST proxy; null for none.</param>
/// <param name="ConnectListen">For connectors; null for none.</param>
/// <param name="SqlListen">For SQL; null for none.</param>
/// <param name="ConsoleListen">For the console; null for none.</param>
/// <param name="PluginPath">The folders with plug-ins for connectors, at least one.</param>
/// <param name="Gather">The least time between two answers to a follower that carry little; zero for none.</param>
/// <param name="CachedBytes">As <see cref="Storage.LogEnvironment.CachedBytes"/>.</param>
/// <param name="Join">The nodes to meet, by their <paramref name="ClusterListen"/>; empty for a node of its own.</param>
/// <param name="AllowOpenListeners">Whether a listener that other machines reach may let in clients that do not log in.</param>
/// <param name="ClusterTls">Whether nodes talk to each other over TLS.</param>
/// <param name="Connect">The settings of the worker for connectors, by Kafka's names.</param>
/// <param name="Sql">The settings for SQL, by ksqlDB's names.</param>
/// <param name="Akka">What the configuration says about Akka itself; laid over the node's own.</param>
/// <param name="Unknown">As <see cref="ConfigurationFile.Unknown"/>.</param>
public sealed record NodeConfiguration(
    int NodeId,
    string DataDirectory,
    IReadOnlyList<Listener> Listeners,
    HostPort ClusterListen,
    HostPort? QuorumListen,
    HostPort? MetricsListen,
    ServiceAddress? RegistryListen,
    ServiceAddress? RestListen,
    ServiceAddress? ConnectListen,
    ServiceAddress? SqlListen,
    ServiceAddress? ConsoleListen,
    IReadOnlyList<string> PluginPath,
    IReadOnlyList<HostPort> Join,
    StaticSettings Kafka,
    long MaxInFlightBytes,
    long MaxInFlightBytesPerConnection,
    int MaxInFlightRequests,
    TimeSpan Gather,
    long CachedBytes,
    string LogLevel,
    bool AllowOpenListeners,
    bool ClusterTls,
    IReadOnlyDictionary<string, string?> Connect,
    IReadOnlyDictionary<string, string> Sql,
    Config Akka,
    IReadOnlyList<string> Unknown)
{
    internal FailureTimeouts Timeouts => new(Kafka);

    /// <summary>A sentence for each setting that has another value than the node was given.</summary>
    internal IReadOnlyList<string> Corrections { get; init; } = [];

    /// <inheritdoc cref="ConfigurationFile.Notice"/>
    internal string? FileNotice { get; init; }

    /// <inheritdoc cref="ProvidedSettings.Notices"/>
    internal IReadOnlyList<string> SecretNotices { get; init; } = [];

    /// <summary>The first user, created in a cluster that has no users.</summary>
    public FirstUser? FirstUser { get; init; }

    /// <summary>The feature levels of a cluster that this node founds; null for the highest.</summary>
    public IReadOnlyDictionary<string, short>? FirstFeatures { get; init; }

    public LogFormat LogFormat { get; init; }

    /// <summary>The loggers that start with another level than <see cref="LogLevel"/>.</summary>
    internal LoggerSettings Loggers { get; init; } = new([]);

    /// <summary>The id for a cluster that this node founds; null for a random one.</summary>
    internal string? NewClusterId { get; init; }

    /// <summary>What is sent to a collector of OpenTelemetry.</summary>
    public TelemetryVariables Telemetry { get; init; } = TelemetryVariables.None;

    /// <summary>How clients of the HTTP services may log in: <c>basic</c>, <c>bearer</c> or both. Empty where they need not.</summary>
    public IReadOnlyList<string> HttpAuthentication { get; init; } = [];

    /// <summary>Whether the HTTP services are served over TLS.</summary>
    public bool HttpTls { get; init; }

    /// <summary>Where SQL is served in PostgreSQL's protocol; null for nowhere.</summary>
    public ServiceAddress? PostgresListen { get; init; }

    /// <summary>Whether PostgreSQL's clients send their passwords even where SCRAM-SHA-256 would do.</summary>
    public bool PostgresPlainPasswords { get; init; }

    /// <summary>Whether the registry looks for a subject without a context in other contexts too.</summary>
    public bool RegistrySearchesContexts { get; init; }

    internal HubSettings Hub { get; init; } = new();

    internal Replication.RepairSettings Repair { get; init; } = Replication.RepairSettings.Default;

    /// <summary>The topic for audit events; null for no audit.</summary>
    public string? AuditTopic { get; init; }

    /// <summary>The events that are audited besides refusals and failed logins.</summary>
    public AuditedKinds AuditEvents { get; init; }

    public AlertSettings Alerts { get; init; } = AlertSettings.Default;

    /// <summary>The settings of the REST proxy.</summary>
    public RestOptions Rest { get; init; } = new();

    /// <summary>The HTTP services of this node and their addresses, without the health endpoints.</summary>
    public IEnumerable<(string Name, HostPort At)> HttpServices =>
        from service in new[]
        {
            ("schema registry", RegistryListen), ("REST proxy", RestListen), ("connectors", ConnectListen), ("SQL", SqlListen),
            ("console", ConsoleListen)
        }
        where service.Item2 is not null
        select (service.Item1, service.Item2.Address);

    public ConsoleSettings Console { get; init; } = new(IsReadOnly: false, []);

    /// <summary>The tiered storage; null where there is none.</summary>
    public TierChoice? Tier { get; init; }

    private const string TierEnable = "remote.log.storage.system.enable";
    private const string KafkaPrefix = "KAFKA_";

    /// <summary>The prefixes of Kafka Connect's settings, and of the environment variables that its images read.</summary>
    private const string ConnectPrefix = "connect.";
    private const string ConnectVariable = "CONNECT_";

    /// <summary>The prefixes of ksqlDB's settings, and of the environment variables that its images read.</summary>
    private const string SqlPrefix = "ksql.";
    private const string SqlVariable = "KSQL_";

    private const int PostgresPort = 5432;

    private static readonly HostPort DefaultRegistry = new("127.0.0.1", 8081);
    private static readonly HostPort DefaultRest = new("127.0.0.1", 8082);
    private static readonly HostPort DefaultConnect = new("127.0.0.1", 8083);
    private static readonly HostPort DefaultSql = new("127.0.0.1", 8088);
    private static readonly HostPort DefaultConsole = new("127.0.0.1", 9021);

    /// <param name="environment">
    /// The process's variables. Those that begin with <c>KAFKA_</c> and name a setting count, as in Kafka's image, and so do those of
    /// <see cref="NodeKeys.OfVariable"/>.
    /// </param>
    /// <exception cref="StartupException">A key is unknown, or a value does not fit; the message names it.</exception>
    public static NodeConfiguration Load(CommandLine commandLine, IEnumerable<KeyValuePair<string, string>> environment)
    {
        var file = commandLine.ConfigFile is { } path ? ConfigurationFile.Read(path) : ConfigurationFile.None;
        var kafka = new Dictionary<string, string>();
        var own = new Dictionary<string, string>();
        var connect = new Dictionary<string, string?>();
        var sql = new Dictionary<string, string>();
        var akka = new List<KeyValuePair<string, string>>();
        Take(file.Settings);
        foreach (var (variable, value) in environment)
        {
            if (SettingOf(variable) is { } key && SettingTable.Broker.Find(key) is not null)
            {
                kafka[key] = value;
            }
            else if (NodeKeys.OfVariable(variable) is { } ownKey)
            {
                (ownKey == NodeKeys.DiskReserve ? kafka : own)[ownKey] = value;
            }
            else if (RestSettings.Find(SettingOf(variable)) is { } restKey)
            {
                own[restKey] = value;
            }
            else if (variable.StartsWith(ConnectVariable, StringComparison.Ordinal))
            {
                connect[NameOf(variable[ConnectVariable.Length..])] = value;
            }
            else if (variable.StartsWith(SqlVariable, StringComparison.Ordinal))
            {
                sql[NameOf(variable[SqlVariable.Length..])] = value;
            }
        }

        Take(commandLine.Settings);
        var provided = ProvidedSettings.PutInto(kafka, own, environment);
        try
        {
            return Build(file, kafka, own, connect, sql, akka) with
            {
                Telemetry = TelemetryVariables.Of(environment),
                SecretNotices = [.. provided.Notices],
            };
        }
        catch (StartupException e) when (provided.Hide(e.Message) != e.Message)
        {
            throw new StartupException(provided.Hide(e.Message));
        }

        void Take(IEnumerable<KeyValuePair<string, string>> settings)
        {
            foreach (var (key, value) in settings)
            {
                if (key.StartsWith("milena.", StringComparison.Ordinal) && key != NodeKeys.DiskReserve)
                {
                    own[Known(key)] = value;
                }
                else if (key == NodeKeys.KafkasPluginPath)
                {
                    own[NodeKeys.PluginPath] = value;
                }
                else if (RestSettings.Find(key) is { } restKey)
                {
                    own[restKey] = value;
                }
                else if (key.StartsWith("akka.", StringComparison.Ordinal))
                {
                    akka.Add(new(key, value));
                }
                else if (key.StartsWith(ConnectPrefix, StringComparison.Ordinal))
                {
                    connect[key[ConnectPrefix.Length..]] = value;
                }
                else if (key.StartsWith(SqlPrefix, StringComparison.Ordinal))
                {
                    sql[key] = value;
                }
                else
                {
                    kafka[key] = value;
                }
            }
        }
    }

    /// <summary>Kafka's image mapping: KAFKA_LOG_RETENTION_MS is log.retention.ms; two underscores are one, three a dash.</summary>
    public static string? SettingOf(string variable) =>
        variable.StartsWith(KafkaPrefix, StringComparison.Ordinal) ? NameOf(variable[KafkaPrefix.Length..]) : null;

    /// <summary>The configuration of a node that has learned its id.</summary>
    internal NodeConfiguration WithNodeId(int id) => id == NodeId ? this : this with
    {
        NodeId = id,
        Kafka = new StaticSettings(Kafka.SetNames.Select(
            name => KeyValuePair.Create(name, name == "node.id" ? id.ToString(CultureInfo.InvariantCulture) : Kafka.GetString(name)))),
    };

    private static string NameOf(string variable) =>
        variable.ToLowerInvariant().Replace("___", "-").Replace("__", "\u0001").Replace('_', '.').Replace('\u0001', '_');

    /// <summary>The folders that a list with commas names.</summary>
    internal static IReadOnlyList<string> ListOf(string paths) => [.. SettingDefinition.SplitList(paths).Select(Path.GetFullPath)];

    private static NodeConfiguration Build(
        ConfigurationFile file,
        Dictionary<string, string> kafka,
        Dictionary<string, string> own,
        Dictionary<string, string?> connect,
        Dictionary<string, string> sql,
        List<KeyValuePair<string, string>> akka)
    {
        foreach (var (key, value) in kafka)
        {
            if (StaticSettings.Check(key, value) is { } wrong)
            {
                throw new StartupException(wrong);
            }
        }

        DurabilitySettings.ApplyDurableAcks(own, kafka);
        var corrections = InternalTopicSettings.Correct(kafka);
        corrections.AddRange(AssignorSettings.Correct(kafka));
        if (kafka.TryGetValue("replica.selector.class", out var selector) && selector.Length > 0
            && !selector.EndsWith(".RackAwareReplicaSelector", StringComparison.Ordinal))
        {
            throw new StartupException(
                $"'{selector}' is no value for replica.selector.class: "
                    + "the one that is built in is org.apache.kafka.common.replica.RackAwareReplicaSelector.");
        }

        var nodeId = own.GetValueOrDefault(NodeKeys.NodeId) == "auto" ? NodeIdDecision.NoId : Number(
            own, NodeKeys.NodeId, kafka.TryGetValue("node.id", out var id) ? int.Parse(id, CultureInfo.InvariantCulture) : 1, 0, int.MaxValue);
        var data = own.GetValueOrDefault(NodeKeys.Data) ?? kafka.GetValueOrDefault("log.dirs") ?? kafka.GetValueOrDefault("log.dir") ?? "data";
        if (SettingDefinition.SplitList(data).Length == 0)
        {
            throw new StartupException("No data directory is named: --data, or log.dirs, is empty.");
        }

        if (kafka.TryGetValue(CordonedLogDirs.Setting, out var cordoned)
            && CordonedLogDirs.Check(cordoned, SettingDefinition.SplitList(data)) is { } wrongDirectory)
        {
            throw new StartupException(wrongDirectory);
        }

        var join = JoinOf(own.GetValueOrDefault(NodeKeys.Join) ?? "");
        if (join.Count == 0)
        {
            RequireSoleNode(kafka);
        }

        var roles = NodeRoles.Parse(own.GetValueOrDefault(NodeKeys.Roles));
        var listeners = Listener.Parse(own.GetValueOrDefault(NodeKeys.Listen), kafka);
        var clusterListen = HostPort.Parse(own.GetValueOrDefault(NodeKeys.ClusterListen) ?? "127.0.0.1:4053", NodeKeys.ClusterListen);
        var tier = TierSettings.Read(own);
        IReadOnlyList<string> unknown = [.. file.Unknown, .. RestSettings.Unused(own)];
        if (own.ContainsKey(NodeKeys.Data) && (kafka.GetValueOrDefault("log.dirs") ?? kafka.GetValueOrDefault("log.dir")) is { } ignored
            && ignored != data)
        {
            unknown =
            [
                .. unknown,
                $"log.dirs={ignored} has no effect, since {NodeKeys.Data} is set, which is --data. That one takes several directories too, "
                    + "with commas in between."
            ];
        }

        if (own.ContainsKey(NodeKeys.Listen) && kafka.GetValueOrDefault("listeners") is { } unused)
        {
            unknown = [.. unknown, $"listeners={unused} has no effect, since {NodeKeys.Listen} is set, which is --listen."];
        }

        if (kafka.GetValueOrDefault("super.users") is { } users && users.Split(';').FirstOrDefault(user =>
            user.Split(',').Skip(1).Any(part => part.TrimStart().StartsWith("User:", StringComparison.Ordinal))) is { } several)
        {
            unknown =
                [.. unknown, $"super.users has '{several.Trim()}', which is one name with a comma in it: between several users stands a semicolon."];
        }

        kafka["node.id"] = nodeId.ToString(CultureInfo.InvariantCulture);
        kafka["log.dirs"] = data;
        // Brokers report the audit topic among their settings, because explanations of access depend on it.
        kafka.Remove(NodeKeys.AuditTopic);
        if (AuditTopicOf(own.GetValueOrDefault(NodeKeys.AuditTopic)) is { } auditTopic)
        {
            kafka[NodeKeys.AuditTopic] = auditTopic;
        }

        if (tier is null && kafka.Remove(TierEnable, out var wanted) && bool.Parse(wanted))
        {
            unknown = [.. unknown, $"{TierEnable} has no effect without {NodeKeys.TierUrl}."];
        }
        var overrides = string.Join('\n', akka.Select(setting => $"{setting.Key} = \"{setting.Value.Replace("\"", "\\\"")}\""));
        var akkaConfig = ConfigurationFactory.ParseString(overrides).WithFallback(file.Hocon);
        return new NodeConfiguration(
            (int)nodeId,
            data,
            listeners,
            clusterListen,
            own.TryGetValue(NodeKeys.QuorumListen, out var quorum) ? HostPort.Parse(quorum, NodeKeys.QuorumListen) : null,
            ServiceAddress.Parse(own.GetValueOrDefault(NodeKeys.MetricsListen), NodeKeys.MetricsListen),
            ServiceOf(NodeRoles.Registry, NodeKeys.RegistryListen, DefaultRegistry),
            ServiceOf(NodeRoles.Rest, NodeKeys.RestListen, DefaultRest),
            ServiceOf(NodeRoles.Connect, NodeKeys.ConnectListen, DefaultConnect),
            ServiceOf(NodeRoles.Sql, NodeKeys.SqlListen, DefaultSql),
            ServiceOf(NodeRoles.Console, NodeKeys.ConsoleListen, DefaultConsole),
            ListOf(own.GetValueOrDefault(NodeKeys.PluginPath) ?? "") is { Count: > 0 } plugins
                ? plugins
                : [Path.GetFullPath(Path.Combine(SettingDefinition.SplitList(data)[0], "plugins"))],
            join,
            new StaticSettings(kafka),
            Number(own, NodeKeys.MaxInFlightBytes, 512L << 20, 1 << 20, long.MaxValue),
            Number(own, NodeKeys.MaxInFlightBytesPerConnection, 64L << 20, 1 << 20, long.MaxValue),
            (int)Number(own, NodeKeys.MaxInFlightRequests, 64, 1, 10_000),
            TimeSpan.FromMilliseconds(Number(own, NodeKeys.GatherMs, 8, 0, 100)),
            Number(own, NodeKeys.CachedBytes, 8 << 20, -1, long.MaxValue),
            own.GetValueOrDefault(NodeKeys.LogLevel) ?? "info",
            Flag(own, NodeKeys.AllowOpenListeners, true),
            Flag(own, NodeKeys.ClusterTls, false),
            connect,
            sql,
            akkaConfig,
            unknown)
        {
            Corrections = corrections,
            FileNotice = file.Notice,
            FirstFeatures = FirstFeaturesOf(own.GetValueOrDefault(NodeKeys.ReleaseVersion), own.GetValueOrDefault(NodeKeys.Features)),
            FirstUser = FirstUserOf(own.GetValueOrDefault(NodeKeys.AddScram)),
            LogFormat = own.GetValueOrDefault(NodeKeys.LogFormat) switch
            {
                null or "text" => LogFormat.Text,
                "json" => LogFormat.Json,
                var other => throw new StartupException($"'{other}' is no value for {NodeKeys.LogFormat}: it takes text or json."),
            },
            Loggers = LoggerSettings.Parse(own.GetValueOrDefault(NodeKeys.Loggers) ?? ""),
            NewClusterId = ClusterIdOf(own.GetValueOrDefault(NodeKeys.ClusterId)),
            HttpAuthentication = HttpAuthenticationOf(own.GetValueOrDefault(NodeKeys.HttpAuthentication) ?? ""),
            HttpTls = Flag(own, NodeKeys.HttpTls, false),
            PostgresListen = roles.Contains(NodeRoles.Sql) ? PostgresOf(own, ServiceOf(NodeRoles.Sql, NodeKeys.SqlListen, DefaultSql)) : null,
            PostgresPlainPasswords = Flag(own, NodeKeys.PostgresPlainPasswords, false),
            RegistrySearchesContexts = Flag(own, NodeKeys.RegistrySearchesContexts, false),
            Console = ConsoleSettings.Read(own),
            Hub = HubSettings.Read(own),
            Repair = DurabilitySettings.ReadRepair(own),
            AuditTopic = kafka.GetValueOrDefault(NodeKeys.AuditTopic),
            AuditEvents = AuditEventsOf(own.GetValueOrDefault(NodeKeys.AuditEvents) ?? "management"),
            Alerts = AlertSettings.Read(own),
            Rest = RestSettings.Read(own),
            Tier = kafka.TryGetValue(TierEnable, out var isTiered) && bool.Parse(isTiered) ? tier : null,
        };

        ServiceAddress? ServiceOf(string role, string key, HostPort @default) =>
            roles.Contains(role) ? ServiceAddress.Parse(own.GetValueOrDefault(key), key, @default) : null;
    }

    /// <summary>The default is on the host of SQL's own address, so that it reaches no further.</summary>
    /// <remarks>
    /// There is none where SQL has another port than its usual one, as with several nodes on one machine. There is also none where other machines
    /// reach SQL without a login: a proxy or a firewall may guard that port, and would not guard this one.
    /// </remarks>
    private static ServiceAddress? PostgresOf(Dictionary<string, string> own, ServiceAddress? sql)
    {
        if (own.GetValueOrDefault(NodeKeys.PostgresListen) is not { } text)
        {
            var isLocal = sql?.Address.Host == "localhost" || (IPAddress.TryParse(sql?.Address.Host, out var ip) && IPAddress.IsLoopback(ip));
            var hasLogins = HttpAuthenticationOf(own.GetValueOrDefault(NodeKeys.HttpAuthentication) ?? "").Count > 0;
            return sql?.Address.Port == DefaultSql.Port && (isLocal || hasLogins)
                ? new ServiceAddress(sql.Address with { Port = PostgresPort }, IsDefault: true)
                : null;
        }

        return ServiceAddress.Parse(text, NodeKeys.PostgresListen) is not { } address ? null
            : sql is not null ? new ServiceAddress(address, IsDefault: false)
            : throw new StartupException($"{NodeKeys.PostgresListen} needs SQL, which {NodeKeys.SqlListen} switches off. Give that an address too.");
    }

    /// <summary>
    /// Refuses a Kafka file that lists several controllers while <c>--join</c> is missing. Each node would otherwise found its own cluster.
    /// </summary>
    private static void RequireSoleNode(Dictionary<string, string> kafka)
    {
        foreach (var setting in new[] { "controller.quorum.voters", "controller.quorum.bootstrap.servers" })
        {
            if (SettingDefinition.SplitList(kafka.GetValueOrDefault(setting) ?? "") is { Length: > 1 } others)
            {
                throw new StartupException(
                    $"{setting} names {others.Length} nodes, which do not meet there: give each a --cluster-listen, "
                        + "and the same list of these addresses in --join.");
            }
        }
    }

    private static ImmutableSortedDictionary<string, short>? FirstFeaturesOf(string? release, string? features)
    {
        try
        {
            release = string.IsNullOrEmpty(release) ? null : release;
            return release is null && string.IsNullOrEmpty(features) ? null : Metadata.Controller.FirstFeatures.Choose(release, features ?? "");
        }
        catch (FormatException e)
        {
            throw new StartupException($"{e.Message} Check --release-version and --feature.");
        }
    }

    private static FirstUser? FirstUserOf(string? text)
    {
        try
        {
            return string.IsNullOrEmpty(text) ? null : Security.Authentication.FirstUser.Parse(text);
        }
        catch (FormatException e)
        {
            throw new StartupException($"{NodeKeys.AddScram} cannot be used: {e.Message}");
        }
    }

    /// <summary>Parses the list of login schemes. Upper case and NONE are accepted, because Confluent's services use them.</summary>
    private static List<string> HttpAuthenticationOf(string text)
    {
        var schemes = SettingDefinition.SplitList(text).Select(one => one.ToLowerInvariant()).Distinct().ToList();
        return schemes is ["none"] ? []
            : schemes.Find(one => one is not ("basic" or "bearer")) is { } unknown
                ? throw new StartupException(
                    $"'{unknown}' is no value for {NodeKeys.HttpAuthentication}: it takes basic, bearer, or both with a comma in between.")
            : schemes;
    }

    /// <summary>Takes more than Kafka's UUIDs, as Kafka does, but nothing that needs escaping in files and in the paths of the REST proxy.</summary>
    private static string? ClusterIdOf(string? text) =>
        string.IsNullOrEmpty(text) ? null
        : text.Length <= 255 && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '=') ? text
        : throw new StartupException($"'{text}' is no value for {NodeKeys.ClusterId}: it takes up to 255 letters, digits, '-', '_' and '='.");

    private static string? AuditTopicOf(string? name) =>
        string.IsNullOrEmpty(name) ? null
        : !TopicNames.TryValidate(name, out var reason) ? throw new StartupException($"'{name}' is no value for {NodeKeys.AuditTopic}: {reason}")
        : TopicNames.IsInternal(name)
            ? throw new StartupException($"'{name}' is no value for {NodeKeys.AuditTopic}: the cluster needs that topic itself.")
        : name;

    private static AuditedKinds AuditEventsOf(string text) =>
        SettingDefinition.SplitList(text).Aggregate(AuditedKinds.None, (all, one) => all | one switch
        {
            "none" => AuditedKinds.None,
            "management" => AuditedKinds.Management,
            "produce" => AuditedKinds.Produce,
            "consume" => AuditedKinds.Consume,
            _ => throw new StartupException(
                $"'{one}' is no value for {NodeKeys.AuditEvents}: it takes management, produce and consume, with commas in between, or none."),
        });

    private static List<HostPort> JoinOf(string text)
    {
        var addresses = SettingDefinition.SplitList(text).Select(one => HostPort.Parse(one, NodeKeys.Join)).ToList();
        return addresses.Find(address => address.Port == 0 || address.IsWildcard) is { } vague
            ? throw new StartupException($"'{vague}' in {NodeKeys.Join} is no address that a node can be reached at.")
            : [.. addresses.Distinct()];
    }

    private static string Known(string key) => NodeKeys.All.Contains(key)
        ? key
        : throw new StartupException(
            $"Unknown setting '{key}'. "
                + $"The nearest known one is '{NodeKeys.All.MaxBy(known => known.Zip(key).TakeWhile(pair => pair.First == pair.Second).Count())}'.");

    internal static bool Flag(Dictionary<string, string> settings, string key, bool @default) => !settings.TryGetValue(key, out var text) ? @default
        : bool.TryParse(text, out var value) ? value
        : throw new StartupException($"'{text}' is no value for {key}: it takes true or false.");

    internal static long Number(IReadOnlyDictionary<string, string> settings, string key, long @default, long min, long max)
    {
        if (!settings.TryGetValue(key, out var text))
        {
            return @default;
        }

        return long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw new StartupException($"'{text}' is no value for {key}: it takes a whole number from {min} to {max}.");
    }
}
