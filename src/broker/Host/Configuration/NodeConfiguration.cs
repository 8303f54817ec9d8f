using System.Collections;
using System.Globalization;
using System.Net;
using Akka.Configuration;
using Milena.Host.Child;
using Milena.Host.Modules;
using Milena.Host.Remote;
using Milena.Host.Telemetry;
using Milena.Metadata.Controller;
using Milena.Platform;
using Milena.Replication;
using Milena.Security;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>
/// The validated configuration of a node: the defaults, overridden by the file, the environment and the command line.
/// </summary>
public sealed record NodeConfiguration
{
    private readonly List<object> _moduleSettings;
    private readonly IReadOnlyList<KeyValuePair<string, string>> _fileSettings;

    private NodeConfiguration(CommandLine commandLine, GivenSettings given)
    {
        var modules = commandLine.Modules;
        var settings = given.Own;
        var roles = NodeRoles.Parse(settings.GetValueOrDefault(NodeKeys.Roles), modules);
        var hasBroker = roles.Contains(NodeRoles.Broker);
        given.HasBroker = hasBroker;
        Modules = modules;
        CommandLine = commandLine with { ConfigText = given.File.Text };
        Corrections = KafkaSettings.Check(given);
        NodeId = KafkaSettings.ReadNodeId(given);
        DataDirectory = given.DataDirectory;
        Join = hasBroker ? KafkaSettings.ReadJoinAddresses(given) : [];
        Listeners = hasBroker ? Listener.Parse(settings.GetValueOrDefault(NodeKeys.Listen), given.Kafka) : [];
        ClusterListen = HostPort.Parse(
            settings.GetValueOrDefault(NodeKeys.ClusterListen, "127.0.0.1:4053"), NodeKeys.ClusterListen);
        if (settings.TryGetValue(NodeKeys.QuorumListen, out var quorum))
        {
            QuorumListen = HostPort.Parse(quorum, NodeKeys.QuorumListen);
        }

        MetricsListen = ServiceAddress.Parse(
            settings.GetValueOrDefault(NodeKeys.MetricsListen), NodeKeys.MetricsListen);
        ClusterTls = settings.Flag(NodeKeys.ClusterTls, @default: false);
        ClusterTlsName = ClusterPortSettings.ReadNodeName(settings);
        _fileSettings = given.File.Settings;
        AllowOpenListeners = settings.Flag(NodeKeys.AllowOpenListeners, @default: false);
        DefaultOwner = ReadDefaultOwner(settings);
        Tier = KafkaSettings.ReadTier(given);
        Audit = AuditSettings.Read(settings);
        Kafka = KafkaSettings.Complete(given, NodeId, Audit);
        IsClusterLoginOptional = ClusterPortSettings.ReadIsLoginOptional(settings) && HasClusterLogin && !ClusterTls;
        RemotingListener = hasBroker ? ClusterPortSettings.ReadRemotingListener(settings, HasClusterLogin, Listeners) : null;
        Akka = given.Akka;
        given.Warnings.AddRange(AkkaKeys.Check(Akka));
        UsesPortableSockets = settings.Flag(NodeKeys.PortableSockets, @default: false);
        if (settings.ContainsKey(NodeKeys.ServiceMemory))
        {
            ServiceMemoryBytes = settings.Number(NodeKeys.ServiceMemory, @default: 0, min: 1 << 20, max: long.MaxValue);
        }

        Repair = DurabilitySettings.ReadRepair(settings);
        NewCluster = NewClusterSettings.Read(settings);
        Http = HttpSettings.Read(settings);
        Logging = LoggingSettings.Read(settings, given.Warnings.Add);
        if (hasBroker)
        {
            RemoteSettings.CheckOnBroker(given);
        }
        else
        {
            Remote = RemoteSettings.Read(given);
        }

        given.ChooseAddresses(modules.SelectMany(module => module.Ports).Where(port => roles.Contains(port.Role)));
        Addresses = given.Addresses;
        if (!hasBroker && Addresses.Count == 0)
        {
            throw new StartupException(
                $"This node would serve nothing: it lacks the role '{NodeRoles.Broker}', and each address is switched off.");
        }

        Http = ListenerLogins.ApplyToHttp(this, settings);
        if (WantsChild(given))
        {
            Part = NodePart.Parent;
            Heap = HeapShares.Divide(HeapShares.ReadLimitBytes(), ServiceMemoryBytes);
        }

        LacksChildProcess = !settings.ContainsKey(NodeKeys.ChildProcess) && ChildProgram.CanStart;
        Limits = BrokerLimits.Read(settings, Heap?.BrokerBytes ?? ServiceMemory.HeapBytes);
        _moduleSettings = [.. modules.Select(module => module.ReadSettings(given)).OfType<object>()];
        Warnings = given.Warnings;
        StrictSecurity.Check(this, settings);
    }

    public IReadOnlyList<NodeModule> Modules { get; }

    /// <summary>
    /// The broker's id; <see cref="NodeIdDecision.NoId"/> for <c>auto</c>, until the node has found its cluster.
    /// </summary>
    public int NodeId { get; private init; }

    /// <summary>One or more directories, with commas in between.</summary>
    public string DataDirectory { get; }

    /// <summary>The full path of the first data directory, where services keep their files.</summary>
    public string FirstDirectory => SettingValues.Paths(DataDirectory)[0];

    /// <summary>The cluster of a node without the broker role; null for a broker.</summary>
    public RemoteSettings? Remote { get; }

    public IReadOnlyList<Listener> Listeners { get; }

    public HostPort ClusterListen { get; }

    /// <summary>The metadata quorum's address; null to use the port of <see cref="ClusterListen"/> plus one.</summary>
    public HostPort? QuorumListen { get; }

    /// <summary>The address of the metrics and health endpoints; null if they are off.</summary>
    public HostPort? MetricsListen { get; }

    /// <summary>The seed nodes to join, by their <see cref="ClusterListen"/>; empty for a standalone node.</summary>
    public IReadOnlyList<HostPort> Join { get; }

    /// <summary>The modules' ports that are switched on, by <see cref="ServicePort.Key"/>.</summary>
    public IReadOnlyDictionary<string, ServiceAddress> Addresses { get; init; }

    /// <summary>Whether nodes use mutual TLS with each other, whatever their listeners have.</summary>
    public bool ClusterTls { get; }

    /// <summary>Whether the Akka and quorum ports have a <see cref="ClusterLogin"/>.</summary>
    internal bool HasClusterLogin => ClusterTls || IsSecured || NodeListener.FindProtectedController(Kafka) is not null;

    /// <inheritdoc cref="NodeKeys.ClusterLogin"/>
    internal bool IsClusterLoginOptional { get; }

    /// <summary>Whether <see cref="Join"/> names another node.</summary>
    internal bool HasSeeds => Join.Any(seed => seed != ClusterListen);

    /// <inheritdoc cref="NodeKeys.ClusterTlsName"/>
    internal string? ClusterTlsName { get; }

    /// <inheritdoc cref="NodeKeys.RemotingListener"/>
    internal string? RemotingListener { get; }

    /// <summary>What this configuration was loaded from, beside the environment.</summary>
    internal CommandLine CommandLine { get; }

    internal NodePart Part { get; private init; }

    /// <summary>Whether this program can start a child process, and no setting decides on that.</summary>
    public bool LacksChildProcess { get; }

    /// <summary>Null unless this process has a child and a heap limit.</summary>
    internal HeapShares? Heap { get; private init; }

    /// <summary>Whether a listener that other machines can reach may accept unauthenticated clients.</summary>
    public bool AllowOpenListeners { get; }

    /// <summary>
    /// Stands in for the owner of a connector, query, schedule or mirror that has none; null to let such work wait.
    /// </summary>
    public Requester? DefaultOwner { get; }

    /// <summary>Whether a listener needs a login, or an authorizer is set. All other ports then need a login.</summary>
    public bool IsSecured =>
        NodeAuthorizer.IsEnabled(Kafka) || Listeners.Any(listener => ListenerLogins.RequiresLogin(listener, Kafka));

    /// <summary>Whether the metrics port shows only the status codes of probes to a client without a login.</summary>
    internal bool MetricsNeedLogin => IsSecured || Http.Authentication.Count > 0;

    public StaticSettings Kafka { get; private init; }

    /// <summary>The user's Akka settings, which override the node's built-in Akka configuration.</summary>
    public Config Akka { get; }

    public BrokerLimits Limits { get; }

    /// <inheritdoc cref="Network.NetworkSettings.UsesPortableSockets"/>
    internal bool UsesPortableSockets { get; }

    /// <summary>The memory budget of the services; null for the default.</summary>
    public long? ServiceMemoryBytes { get; }

    /// <summary>
    /// The budget in this process; null for the default. In a parent, it serves only the clients of mirrors, schedules
    /// and metrics.
    /// </summary>
    internal long? ProcessBudgetBytes => Heap is null ? ServiceMemoryBytes : Heap.BrokerBytes / 3;

    public NewClusterSettings NewCluster { get; }

    public HttpSettings Http { get; }

    /// <summary>Null where nothing is audited.</summary>
    public AuditSettings? Audit { get; }

    /// <summary>Null where there is no tiered storage.</summary>
    public TierChoice? Tier { get; }

    /// <summary>Which signals are exported to an OpenTelemetry collector.</summary>
    public TelemetryVariables Telemetry { get; private init; } = TelemetryVariables.None;

    /// <summary>Whether anything reads the node's metrics.</summary>
    public bool HasMetrics => MetricsListen is not null || Telemetry.Metrics;

    /// <inheritdoc cref="GivenSettings.Warnings"/>
    public IReadOnlyList<string> Warnings { get; }

    internal LoggingSettings Logging { get; }

    internal RepairSettings Repair { get; }

    /// <summary>Where nodes with this configuration report what they wait for, also before they have started.</summary>
    internal NodeWait Wait { get; } = new();

    internal FailureTimeouts Timeouts => new(Kafka);

    /// <summary>A warning for each setting whose configured value was replaced by a usable one.</summary>
    internal IReadOnlyList<string> Corrections { get; }

    /// <summary>The ports that are switched on, in the order of the modules.</summary>
    internal IEnumerable<(ServicePort Port, HostPort Address)> OpenPorts => Modules.SelectMany(module => module.Ports)
        .Where(port => Addresses.ContainsKey(port.Key)).Select(port => (port, Addresses[port.Key].Address));

    /// <summary>Loads the configuration from the command line, its configuration file and the environment.</summary>
    /// <exception cref="StartupException">A key is unknown, or a value is invalid.</exception>
    public static NodeConfiguration Load(CommandLine commandLine)
    {
        var environment = Environment.GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .Select(variable => KeyValuePair.Create((string)variable.Key, (string?)variable.Value ?? ""));
        return Load(commandLine, environment);
    }

    /// <inheritdoc cref="Load(CommandLine)"/>
    public static NodeConfiguration Load(CommandLine commandLine, IEnumerable<KeyValuePair<string, string>> environment)
    {
        var given = new GivenSettings(commandLine, environment);
        var provided = ProvidedSettings.Substitute(given.Kafka, given.Own, environment);
        try
        {
            return new NodeConfiguration(commandLine, given) { Telemetry = TelemetryVariables.Of(environment) };
        }
        catch (StartupException e) when (provided.Redact(e.Message) != e.Message)
        {
            throw new StartupException(provided.Redact(e.Message));
        }
    }

    /// <returns>Null if the port is switched off.</returns>
    public ServiceAddress? AddressOf(ServicePort port) => Addresses.GetValueOrDefault(port.Key);

    /// <returns>A module's settings; null if the node does not have that module.</returns>
    public T? FindSettings<T>()
        where T : class => _moduleSettings.OfType<T>().FirstOrDefault();

    /// <exception cref="InvalidOperationException">The node lacks the module that reads these settings.</exception>
    public T SettingsOf<T>()
        where T : class =>
            FindSettings<T>() ?? throw new InvalidOperationException($"No module of this node reads {typeof(T).Name}.");

    /// <returns>The configuration file, if a broker setting has its value from there; otherwise null.</returns>
    internal string? FindFileOf(string setting)
    {
        var valueInFile = _fileSettings.LastOrDefault(entry => entry.Key == setting).Value;
        return valueInFile == Kafka.FindSet(setting) ? CommandLine.ConfigFile : null;
    }

    /// <summary>Returns the configuration with the node id that was determined during startup.</summary>
    internal NodeConfiguration WithNodeId(int id)
    {
        if (id == NodeId)
        {
            return this;
        }

        var kafka = new List<KeyValuePair<string, string>>();
        foreach (var name in Kafka.SetNames)
        {
            var value = name == "node.id" ? id.ToString(CultureInfo.InvariantCulture) : Kafka.GetString(name);
            kafka.Add(new(name, value));
        }

        return this with { NodeId = id, Kafka = new StaticSettings(kafka) };
    }

    /// <summary>Returns the configuration for the node's child process.</summary>
    /// <param name="earlierPorts">See <see cref="ChildLaunch.EarlierPorts"/>.</param>
    internal NodeConfiguration ForChild(int nodeId, IReadOnlyDictionary<string, int> earlierPorts)
    {
        var addresses = Addresses.ToDictionary();
        foreach (var (key, port) in earlierPorts)
        {
            addresses[key] = Addresses[key] with { Address = Addresses[key].Address with { Port = port } };
        }

        return WithNodeId(nodeId) with { Part = NodePart.Child, Heap = null, Addresses = addresses };
    }

    private static Requester? ReadDefaultOwner(IReadOnlyDictionary<string, string> settings)
    {
        if (settings.GetValueOrDefault(NodeKeys.DefaultOwner) is not { Length: > 0 } text)
        {
            return null;
        }

        var owner = Principal.Parse(text);
        if (owner.Name.Length == 0 || owner != Principal.User(owner.Name))
        {
            throw new StartupException($"'{text}' is no value for {NodeKeys.DefaultOwner}: it takes User:NAME.");
        }

        return new Requester(owner, IPAddress.Loopback.ToString());
    }

    /// <summary>
    /// Nodes with different roles may share the setting, so one without a broker or services ignores it.
    /// </summary>
    private static bool WantsChild(GivenSettings given)
    {
        if (!given.Own.Flag(NodeKeys.ChildProcess, @default: false) || !given.HasBroker || given.Addresses.Count == 0)
        {
            return false;
        }

        if (!ChildProgram.CanStart)
        {
            given.Warnings.Add($"{NodeKeys.ChildProcess} has no effect on a node within another program.");
        }

        return ChildProgram.CanStart;
    }
}
