using Akka.Configuration;
using Milena.Host;

namespace Milena.Support.Nodes;

/// <summary>
/// Settings for an actor system without a node around it: those of a node, on a free port of loopback, and without a
/// log.
/// </summary>
/// <example><code>using var system = ActorSystem.Create("milena", QuietSystem.With("akka.actor.provider = remote"));</code></example>
public static class QuietSystem
{
    /// <summary>
    /// Settings for Akka TestKit, whose five-second timeout is too short on a busy machine.
    /// </summary>
    public const string LongTimeouts =
        "akka { loglevel = off, test { startup-timeout = 2m, default-timeout = 2m, single-expect-default = 2m } }";

    /// <param name="own">Settings in HOCON that take precedence over the node's.</param>
    public static Config With(string own = "")
    {
        using var stream = typeof(MilenaNode).Assembly.GetManifestResourceStream("reference.conf")!;
        using var reader = new StreamReader(stream);
        return ConfigurationFactory.ParseString(own)
            .WithFallback(ConfigurationFactory.ParseString("""
                akka {
                  loggers = []
                  loglevel = OFF
                  # Without a node, nothing else speeds gossip up, or marks members as unreachable.
                  cluster.gossip-interval = 200ms
                  cluster.leader-actions-interval = 100ms
                  cluster.unreachable-nodes-reaper-interval = 1s
                  remote.dot-netty.tcp {
                    hostname = 127.0.0.1
                    port = 0
                  }
                }
                """))
            .WithFallback(ConfigurationFactory.ParseString(reader.ReadToEnd()));
    }
}
