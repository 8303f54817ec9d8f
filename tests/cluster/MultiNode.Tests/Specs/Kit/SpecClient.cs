using Akka.TestKit;
using Milena.Client;
using Milena.Support;

namespace Milena.MultiNode.Tests.Specs.Kit;

/// <summary>A client that writes the numbers 0, 1, 2 and so on to the first partition of one topic.</summary>
public sealed class SpecClient(MilenaClient client, Func<TestProbe> createProbe, CancellationToken aborted)
    : IAsyncDisposable
{
    public const string Topic = "orders";

    /// <summary>The number of acknowledged records.</summary>
    public int Sent { get; private set; }

    public Task CreateTopicAsync(int partitions = 1, int replicas = 3) =>
        client.Admin.CreateTopicAsync(Topic, partitions, replicas, cancellation: aborted);

    /// <summary>Sends one record after the other with acks=all. Each must get the next offset.</summary>
    public async Task SendAsync(int count)
    {
        for (var end = Sent + count; Sent < end; Sent++)
        {
            var position = await client.SendAsync<string, int>(Topic, null, Sent, partition: 0, cancellation: aborted);
            Assert.Equal(Sent, position.Offset);
        }
    }

    /// <summary>Reads the partition from its start, and expects each acknowledged record once and in order.</summary>
    public async Task ExpectAllRecordsAsync()
    {
        await using var consumer = client.CreateConsumer<string, int>();
        consumer.Assign(new Model.TopicPartition(Topic, 0));
        for (var number = 0; number < Sent; number++)
        {
            Assert.Equal(number, (await consumer.NextAsync(aborted).AsTask().InTime()).Value);
        }
    }

    public GroupMember JoinGroup() => new(client, createProbe, aborted);

    public ValueTask DisposeAsync() => client.DisposeAsync();
}
