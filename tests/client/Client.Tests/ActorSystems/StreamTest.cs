using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Milena.Client.Akka;
using Milena.Model;
using Milena.Support;

namespace Milena.Client.Tests.ActorSystems;

/// <summary>An actor system and a client for one test.</summary>
public abstract class StreamTest(NodeFixture node) : IClassFixture<NodeFixture>, IAsyncLifetime
{
    /// <summary>HOCON that gives each coordinated shutdown phase the full test timeout.</summary>
    protected static string SlowShutdown { get; } =
        $"akka.coordinated-shutdown.default-phase-timeout = {Wait.Timeout.TotalSeconds}s";

    protected NodeFixture Node => node;

    protected string Address => node.Address;

    protected MilenaClient Client { get; } = MilenaClient.Connect(node.Address);

    protected ActorSystem System { get; } = ActorSystem.Create("streams", "akka.loglevel = WARNING");

    protected IMaterializer Materializer => System.Materializer();

    /// <summary>Cancelled at the test timeout, so that no wait hangs forever.</summary>
    protected CancellationToken Deadline { get; } = Wait.Token();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await System.Terminate();
        await Client.DisposeAsync();
    }

    protected ConsumerSettings<string, int> CreateConsumerSettings(string group) =>
        new(Client, group) { Options = new ConsumerOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(100) } };

    /// <summary>Creates a topic and writes the numbers 0 to <paramref name="count"/> - 1 to each partition.</summary>
    protected async Task FillAsync(string topic, int partitions, int count)
    {
        await Client.Admin.CreateTopicAsync(topic, partitions, cancellation: Deadline);
        for (var partition = 0; partition < partitions; partition++)
        {
            await SendAsync(topic, partition, 0, count);
        }
    }

    protected Task SendAsync(string topic, int partition, int from, int count) =>
        Task.WhenAll(
            Enumerable.Range(from, count)
                .Select(
                    number =>
                        Client.SendAsync(topic, "key", number, partition: partition, cancellation: Deadline).AsTask()));

    protected async Task<IEnumerable<long>> GetCommittedOffsetsAsync(string group) =>
        (await Client.Admin.ListGroupOffsetsAsync(group, Deadline))
            .OrderBy(pair => pair.Key.Partition)
            .Select(pair => pair.Value.Offset);

    /// <summary>
    /// Waits until the sum of the committed offsets reaches <paramref name="atLeast"/>. Transactional offsets become
    /// visible when the commit marker reaches the group coordinator, which may be after the commit call returns.
    /// </summary>
    protected Task<long> WhenCommittedAsync(string group, long atLeast) =>
        Wait.WhenAsync(
            node.Broker.NextChangeAsync,
            async () => (await GetCommittedOffsetsAsync(group)).Sum(),
            sum => sum >= atLeast);

    protected async Task<int> CountMembersAsync(string group) =>
        (await Client.Admin.DescribeGroupAsync(group, cancellation: Deadline)).Members.Count;
}
