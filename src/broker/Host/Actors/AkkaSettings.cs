using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Remoting;
using Milena.Settings;

namespace Milena.Host;

/// <summary>
/// The node's Akka configuration. The user's settings override this node's address and the built-in
/// <c>reference.conf</c>.
/// </summary>
internal static class AkkaSettings
{
    private const string SecuredTransport =
        $"akka.remote.dot-netty.tcp.transport-class = \"{NodeTransport.ClassName}\"";

    /// <summary>Limits the wait for a single response from other nodes.</summary>
    private const string ShardStateTimeout = "akka.cluster.sharding.waiting-for-state-timeout";

    /// <summary>Akka's timeouts after which a silent node, or the connection to it, counts as failed.</summary>
    private static readonly string[] SilenceTimeouts =
    [
        "akka.cluster.failure-detector.acceptable-heartbeat-pause",
        "akka.remote.watch-failure-detector.acceptable-heartbeat-pause",
        "akka.remote.transport-failure-detector.acceptable-heartbeat-pause",
        "akka.remote.initial-system-message-delivery-timeout",
        "akka.remote.handshake-timeout",
        "akka.remote.dot-netty.tcp.connection-timeout",
    ];

    public static Config Of(NodeConfiguration configuration)
    {
        // Akka's default version is that of the entry assembly, which may be a user's program.
        var identity = ConfigurationFactory.ParseString($$"""
            akka.cluster.app-version = "{{typeof(AkkaSettings).Assembly.GetName().Version!.ToString(3)}}"
            akka.remote.dot-netty.tcp {
              hostname = "{{configuration.ClusterListen.Host}}"
              port = {{configuration.ClusterListen.Port}}
              enable-ssl = {{(configuration.ClusterTls ? "true" : "false")}}
            }
            """);
        var transport = configuration.HasClusterLogin ? ConfigurationFactory.ParseString(SecuredTransport) : Config.Empty;
        var builtIn = LoadBuiltInConfig();
        return configuration.Akka
            .WithFallback(identity)
            .WithFallback(transport)
            .WithFallback(ScaleTimeouts(builtIn, configuration.Timeouts))
            .WithFallback(builtIn)
            .WithFallback(ConfigurationFactory.ParseString(SessionSerializer.Settings))
            .WithFallback(ClusterSharding.DefaultConfig())
            .WithFallback(Akka.Cluster.Tools.Singleton.ClusterSingleton.DefaultConfig())
            .WithFallback(Akka.DistributedData.DistributedData.DefaultConfig());
    }

    /// <summary>The configuration of a process without a broker, which has only local actors.</summary>
    public static Config WithoutCluster(NodeConfiguration configuration) => configuration.Akka
        .WithFallback(ConfigurationFactory.ParseString("akka.actor.provider = local"))
        .WithFallback(LoadBuiltInConfig());

    public static ActorSystem CreateLocalSystem(NodeConfiguration configuration, ILoggerFactory logs) =>
        ActorSystem.Create(
            "milena", BootstrapSetup.Create().WithConfig(WithoutCluster(configuration)).And(new NodeLogsSetup(logs)));

    /// <summary>The defaults of the node and of each part of Akka that it uses.</summary>
    public static IEnumerable<Config> References() =>
    [
        LoadBuiltInConfig(),
        ConfigurationFactory.Default(),
        ConfigurationFactory.FromResource<Akka.Remote.RemoteSettings>("Akka.Remote.Configuration.Remote.conf"),
        ConfigurationFactory.FromResource<Akka.Cluster.Cluster>("Akka.Cluster.Configuration.Cluster.conf"),
        ClusterSharding.DefaultConfig(),
        Akka.Cluster.Tools.Singleton.ClusterSingleton.DefaultConfig(),
        Akka.DistributedData.DistributedData.DefaultConfig(),
        Akka.Persistence.Persistence.DefaultConfig(),
    ];

    private static Config LoadBuiltInConfig()
    {
        using var stream = typeof(AkkaSettings).Assembly.GetManifestResourceStream("reference.conf")!;
        using var reader = new StreamReader(stream);
        return ConfigurationFactory.ParseString(reader.ReadToEnd());
    }

    private static Config ScaleTimeouts(Config builtIn, FailureTimeouts timeouts)
    {
        var lines = SilenceTimeouts.Select(path => FormatSetting(path, timeouts.ForSilence(builtIn.GetTimeSpan(path))))
            .Append(FormatSetting(ShardStateTimeout, timeouts.ForResponse(builtIn.GetTimeSpan(ShardStateTimeout))))
            .Append(FormatSetting("akka.cluster.failure-detector.heartbeat-interval", timeouts.HeartbeatInterval));
        return ConfigurationFactory.ParseString(string.Join('\n', lines));

        static string FormatSetting(string path, TimeSpan time) => $"{path} = {(long)time.TotalMilliseconds}ms";
    }
}
