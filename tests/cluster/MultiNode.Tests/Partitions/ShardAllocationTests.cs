using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using Milena.Replication;
using Milena.Support;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>Tests where the shard coordinator places a broker's replicas, in a single-node cluster.</summary>
public sealed class ShardAllocationTests() : TestKit(ConfigurationFactory.ParseString("""
    akka {
      test.startup-timeout = 2m
      actor.provider = cluster
      remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
      cluster { downing-provider-class = "Akka.Cluster.NoDowning, Akka.Cluster", sharding { state-store-mode = ddata, retry-interval = 50ms, distributed-data.durable.keys = [] } }
    }
    """))
{
    [Fact]
    public async Task Allocation_for_a_broker_that_is_not_known_yet_is_retried_without_logging_an_error()
    {
        var addressLookups = 0;
        var cluster = Cluster.Get(Sys);
        await cluster.JoinAsync(cluster.SelfAddress);
        await EventFilter.Error().ExpectAsync(0, async () =>
        {
            var region = await ClusterSharding.Get(Sys).StartAsync(
                "replica",
                _ => Props.Create(() => new Echo(TestActor)),
                ClusterShardingSettings.Create(Sys),
                HashCodeMessageExtractor.Create(maxNumberOfShards: 1, _ => "2", message => message),
                new BrokerPinnedAllocation(
                    cluster, _ => Interlocked.Increment(ref addressLookups) == 1 ? null : cluster.SelfAddress),
                PoisonPill.Instance);
            region.Tell("begin");
            await ExpectMsgAsync("begin", Wait.Timeout);
        });
        Assert.True(addressLookups > 1, "The coordinator has placed what has no place.");
    }

    private sealed class Echo : ReceiveActor
    {
        public Echo(IActorRef to) => Receive<string>(to.Tell);
    }
}
