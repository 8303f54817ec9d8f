using Milena.Support;

namespace Milena.Operations.Tests.Releases;

/// <summary>The configuration of a fixture's nodes. This build gets the release's, and what an upgrade adds.</summary>
internal static class FixtureSettings
{
    public const long TwoCenturiesMs = 200L * 365 * 24 * 60 * 60 * 1000;

    /// <summary>Where no lifetime is long enough, the check for its end never runs.</summary>
    private static readonly string[] NoExpiry =
    [
        "log.retention.ms=-1",
        $"log.cleaner.delete.retention.ms={TwoCenturiesMs}",
        $"offsets.retention.minutes={int.MaxValue}",
        $"offsets.retention.check.interval.ms={int.MaxValue}",
        $"delegation.token.expiry.time.ms={TwoCenturiesMs}",
        $"delegation.token.max.lifetime.ms={TwoCenturiesMs}",
        $"transaction.abort.timed.out.transaction.cleanup.interval.ms={int.MaxValue}",
        $"transaction.remove.expired.transaction.cleanup.interval.ms={int.MaxValue}",
    ];

    private static readonly string[] SmallAndQuick =
    [
        "auto.create.topics.enable=false",
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=2",
        "transaction.state.log.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
        "group.share.min.heartbeat.interval.ms=500",
        "group.share.heartbeat.interval.ms=500",
        "log.cleaner.backoff.ms=1000",
        "log.cleaner.dedupe.buffer.size=2097152",
        "log.retention.check.interval.ms=1000",
        "log.segment.delete.delay.ms=0",
        "remote.log.manager.task.interval.ms=1000",
    ];

    public static string[] ListArguments(Fixture fixture, FixtureNode node)
    {
        List<string> arguments = [];
        List<string> settings = [.. NoExpiry, .. SmallAndQuick];
        if (fixture.IsAtLeast("0.2.0"))
        {
            arguments.AddRange("--registry-listen", new Uri(node.Registry).Authority);
            arguments.AddRange("--connect-listen", new Uri(node.Worker).Authority);
            arguments.AddRange("--sql-listen", new Uri(node.Sql).Authority);
            settings.AddRange(ListSecuritySettings(node));
            settings.AddRange(ListServiceSettings(node));
        }
        else
        {
            settings.Add($"listeners=PLAINTEXT://{node.Address}");
        }

        if (fixture.IsAtLeast("0.3.0"))
        {
            arguments.AddRange("--postgres-listen", node.PostgresAddress);
            settings.Add("milena.connect.hub.secret.key=0123456789abcdef0123456789abcdef");
            settings.Add($"milena.connect.hub.feeds={fixture.PathOf("feed")}");
            settings.Add($"milena.connect.hub.installers=User:{FixtureNode.Operator};User:ANONYMOUS");
        }

        if (fixture.Program is null || fixture.IsAtLeast("0.6.0"))
        {
            settings.Add("milena.disk.reserve.bytes=0");
            settings.Add("milena.default-owner=User:ANONYMOUS");
            settings.Add($"milena.connect.files.folders={fixture.PathOf("files")}");
            settings.Add("milena.connect.hub.accept.copies=true");
        }

        return [.. arguments, .. settings.SelectMany(setting => new[] { "--set", setting })];
    }

    private static string[] ListSecuritySettings(FixtureNode node) =>
    [
        $"listeners=PLAINTEXT://{node.Address},SASL_PLAINTEXT://{node.SaslAddress}",
        "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        $"super.users=User:ANONYMOUS;User:{FixtureNode.Operator};Service:connect;Service:sql",
        "listener.name.http.plain.sasl.jaas.config="
            + $"PlainLoginModule required user_{FixtureNode.Operator}={FixtureNode.Password};",
        "delegation.token.secret.key=the key of a test",
    ];

    private static string[] ListServiceSettings(FixtureNode node) =>
    [
        "remote.log.storage.system.enable=true",
        $"milena.tier.url=file://{node.Data}-tier",
        "connect.offset.flush.interval.ms=500",
        "ksql.streams.commit.interval.ms=200",
        "ksql.streams.auto.offset.reset=earliest",
        "ksql.query.retry.backoff.initial.ms=1000",
        "ksql.query.retry.backoff.max.ms=3000",
        $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
    ];
}
