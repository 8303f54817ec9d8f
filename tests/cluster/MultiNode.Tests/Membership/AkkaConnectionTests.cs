using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>Tests Akka connections between two nodes on an overloaded machine.</summary>
/// <remarks>Runs alone: its 80 actor systems and its busy threads would starve the nodes of other tests.</remarks>
[Trait("Set", "Full")]
[Collection(nameof(AkkaConnectionTests))]
[CollectionDefinition(nameof(AkkaConnectionTests), DisableParallelization = true)]
public sealed class AkkaConnectionTests
{
    private const int Pairs = 40;

    private static readonly TimeSpan ResponseTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan BusyTime = TimeSpan.FromSeconds(2);

    /// <remarks>
    /// With Akka's default for passive connections, some pair stays disconnected permanently in 5 of 12 runs. Which
    /// connection attempts fail is random, so a single passing run proves little.
    /// </remarks>
    [Fact]
    public async Task Nodes_whose_first_connection_attempts_fail_connect_once_the_load_ends()
    {
        var systems = Enumerable.Range(0, 2 * Pairs).Select(_ => ActorSystem.Create("milena", Settings())).ToList();
        try
        {
            systems.ForEach(system => system.ActorOf(Props.Create(() => new Responder()), "answering"));
            var addresses = systems.Select(system => ((ExtendedActorSystem)system).Provider.DefaultAddress).ToList();
            using var busy = new CancellationTokenSource(BusyTime);
            var spinning = Enumerable.Range(0, 2 * Environment.ProcessorCount)
                .Select(_ => Task.Factory.StartNew(() => Spin(busy.Token), TaskCreationOptions.LongRunning)).ToList();
            // Both systems of each pair connect to each other at the same time.
            var reachable = await Task.WhenAll(
                systems.Select((system, index) => Task.Run(() => CanReachAsync(system, addresses[index ^ 1]))));
            await Task.WhenAll(spinning);
            Assert.DoesNotContain(false, reachable);
        }
        finally
        {
            await Task.WhenAll(systems.Select(system => system.Terminate()));
        }
    }

    /// <summary>A node's settings, with a connection timeout that a busy machine exceeds.</summary>
    private static Config Settings() => QuietSystem.With("""
        akka {
          actor.provider = remote
          remote.dot-netty.tcp.connection-timeout = 100ms
        }
        """);

    private static void Spin(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            Thread.SpinWait(1000);
        }
    }

    private static async Task<bool> CanReachAsync(ActorSystem system, Address other)
    {
        var stopwatch = Stopwatch.StartNew();
        while (stopwatch.Elapsed < Wait.Timeout)
        {
            try
            {
                await system.ActorSelection($"{other}/user/answering").Ask<string>("who is there?", ResponseTime);
                return true;
            }
            catch (AskTimeoutException)
            {
                // The systems are not connected yet. Retry.
            }
        }

        return false;
    }

    private sealed class Responder : ReceiveActor
    {
        public Responder() => ReceiveAny(_ => Sender.Tell("a node"));
    }
}
