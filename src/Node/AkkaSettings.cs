using Akka.Cluster.Sharding;
using Akka.Configuration;
using Milena.Node.Configuration;
using Milena.Remoting;

namespace Milena.Node;

/// <summary>The node's Akka configuration. The user's settings override this node's address and the built-in <c>reference.conf</c>.</summary>
internal static class AkkaSettings
{
    public static Config Of(NodeConfiguration configuration)
    {
        using var stream = typeof(AkkaSettings).Assembly.GetManifestResourceStream("reference.conf")!;
        using var reader = new StreamReader(stream);
        var address = ConfigurationFactory.ParseString($$"""
            akka.remote.dot-netty.tcp {
              hostname = "{{configuration.ClusterListen.Host}}"
              port = {{configuration.ClusterListen.Port}}
              enable-ssl = {{(configuration.ClusterTls ? "true" : "false")}}
            }
            """);
        return configuration.Akka
            .WithFallback(address)
            .WithFallback(ConfigurationFactory.ParseString(reader.ReadToEnd()))
            .WithFallback(ConfigurationFactory.ParseString(SessionSerializer.Settings))
            .WithFallback(ClusterSharding.DefaultConfig())
            .WithFallback(Akka.Cluster.Tools.Singleton.ClusterSingleton.DefaultConfig())
            .WithFallback(Akka.DistributedData.DistributedData.DefaultConfig());
    }
}
