using Akka;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Milena.Client.Akka;
using Milena.Support;

namespace Milena.Client.Tests.ActorSystems;

/// <summary>Runs typical streams, including the examples from the Akka guide, and checks their results.</summary>
[Trait("Set", "Full")]
public sealed class AkkaExampleTests(NodeFixture node) : StreamTest(node)
{
    private readonly TaskCompletionSource _allOrdersBilled = new();
    private int _billedOrderCount;

    [Fact]
    public void Every_example_in_the_guide_appears_in_this_file() =>
        Assert.Empty(PageExamples.MissingHere("develop/akka"));

    [Fact]
    public async Task Records_are_processed_and_committed()
    {
        var client = Client;
        var system = System;
        await SendOrdersAsync("orders");

        var settings = new ConsumerSettings<string, string>(client, Group: "billing");
        var stream = MilenaConsumer.CommittableSource(settings, Subscriptions.Topics("orders"))
            .SelectAsync(8, async message =>
            {
                await BillAsync(message.Record);
                return message.CommittableOffset;
            })
            .ToMaterialized(Committer.Sink(), DrainingControl.Create)
            .Run(system.Materializer());

        await _allOrdersBilled.Task.WaitAsync(Deadline);

        await stream.DrainAndShutdownAsync();

        Assert.Equal([3L], await GetCommittedOffsetsAsync("billing"));
    }

    [Fact]
    public async Task Offsets_passed_as_stream_context_are_committed()
    {
        var system = System;
        var sending = new ProducerSettings<string, string>(Client);
        await SendOrdersAsync("orders-paid");
        var settings = new ConsumerSettings<string, string>(Client, Group: "receipting");
        var orders = Subscriptions.Topics("orders-paid");

        var stream = MilenaConsumer.SourceWithOffsetContext(settings, orders)
            .Select(
                order => ProducerMessage.Single(
                    new ProducerRecord<string, string>("receipts", order.Key, $"Paid: {order.Value}")))
            .Via(MilenaProducer.FlowWithContext<string, string, ICommittable>(sending))
            .AsSource()
            .ToMaterialized(
                Committer.SinkWithOffsetContext<ProducerResult<string, string, ICommittable>>(), DrainingControl.Create)
            .Run(system.Materializer());

        await using var reader = Client.CreateConsumer<string, string>(["receipts"], group: null);
        Assert.Equal("Paid: 1 apples", (await reader.NextAsync(Deadline)).Value);
        await reader.NextAsync(Deadline);
        await reader.NextAsync(Deadline);
        await stream.DrainAndShutdownAsync();
        Assert.Equal([3L], await GetCommittedOffsetsAsync("receipting"));
    }

    [Fact]
    public async Task Records_are_sent_in_transactions()
    {
        var system = System;
        var sending = new ProducerSettings<string, string>(Client);
        await SendOrdersAsync("orders-due");
        var settings = new ConsumerSettings<string, string>(Client, Group: "charging");
        var orders = Subscriptions.Topics("orders-due");

        var stream = MilenaConsumer.TransactionalSource(settings, orders)
            .Select(message => ProducerMessage.Single(
                new ProducerRecord<string, string>(
                    "books-charged", message.Record.Key, $"Charge {message.Record.Value}"),
                message.PartitionOffset))
            .ToMaterialized(MilenaProducer.TransactionalSink(sending), DrainingControl.Create)
            .Run(system.Materializer());

        await using var reader = Client.CreateConsumer<string, string>(
            ["books-charged"], group: null, new ConsumerOptions { ReadCommitted = true });
        Assert.Equal("Charge 1 apples", (await reader.NextAsync(Deadline)).Value);
        await reader.NextAsync(Deadline);
        await reader.NextAsync(Deadline);
        await stream.DrainAndShutdownAsync();
        Assert.Equal(3, await WhenCommittedAsync("charging", atLeast: 3));
    }

    [Fact]
    public async Task Records_are_sent_from_topic_to_topic()
    {
        var system = System;
        await SendOrdersAsync("orders-2");
        var settings = new ConsumerSettings<string, string>(Client, Group: "mailing");
        var orders = Subscriptions.Topics("orders-2");

        var mails = new ProducerSettings<string, string>(settings.Client);
        var stream = MilenaConsumer.CommittableSource(settings, orders)
            .Select(message => ProducerMessage.Single(
                new ProducerRecord<string, string>(
                    "mails", message.Record.Key, $"Thank you for {message.Record.Value}"),
                message.CommittableOffset))
            .ToMaterialized(MilenaProducer.CommittableSink(mails), DrainingControl.Create)
            .Run(system.Materializer());

        await using var reader = Client.CreateConsumer<string, string>(["mails"], group: null);
        Assert.Equal("Thank you for 1 apples", (await reader.NextAsync(Deadline)).Value);
        await stream.DrainAndShutdownAsync();
    }

    [Fact]
    public async Task Partitions_are_processed_in_parallel()
    {
        var system = System;
        await SendOrdersAsync("orders-3");
        var settings = new ConsumerSettings<string, string>(Client, Group: "billing-3");
        var orders = Subscriptions.Topics("orders-3");

        var stream = MilenaConsumer.CommittablePartitionedSource(settings, orders)
            .MergeMany(100, partition => partition.Records.SelectAsync(1, async message =>
            {
                await BillAsync(message.Record);
                return message.CommittableOffset;
            }))
            .ToMaterialized(Committer.Sink(), DrainingControl.Create)
            .Run(system.Materializer());

        await _allOrdersBilled.Task.WaitAsync(Deadline);
        await stream.DrainAndShutdownAsync();
        Assert.Equal([3L], await GetCommittedOffsetsAsync("billing-3"));
    }

    [Fact]
    public async Task A_stream_wrapped_in_RestartSource_processes_and_commits()
    {
        var system = System;
        await SendOrdersAsync("orders-4");
        var settings = new ConsumerSettings<string, string>(Client, Group: "billing-4");
        var orders = Subscriptions.Topics("orders-4");

        IConsumerControl? running = null;
        var completion = RestartSource.OnFailuresWithBackoff(
                () => MilenaConsumer.CommittableSource(settings, orders)
                    .MapMaterializedValue(control =>
                    {
                        running = control;
                        return NotUsed.Instance;
                    })
                    .SelectAsync(8, async message =>
                    {
                        await BillAsync(message.Record);
                        return message.CommittableOffset;
                    })
                    .Via(Committer.Flow()),
                RestartSettings.Create(
                    minBackoff: TimeSpan.FromSeconds(1), maxBackoff: TimeSpan.FromMinutes(1), randomFactor: 0.2))
            .RunWith(Sink.Ignore<Done>(), system.Materializer());

        await _allOrdersBilled.Task.WaitAsync(Deadline);
        await running!.DrainAndShutdownAsync(completion);
        Assert.Equal([3L], await GetCommittedOffsetsAsync("billing-4"));
    }

    [Fact]
    public async Task An_actor_is_given_batches_and_acknowledges_them()
    {
        var system = System;
        await SendOrdersAsync("orders-5");
        var settings = new ConsumerSettings<string, string>(Client, Group: "billing-5");
        var orders = Subscriptions.Topics("orders-5");
        var actor = System.ActorOf(Props.Create(() => new Clerk(_allOrdersBilled)));

        var stream = MilenaConsumer.CommittableSource(settings, orders)
            .GroupedWithin(500, TimeSpan.FromMilliseconds(100))
            .SelectAsync(1, async messages =>
            {
                await actor.Ask<Done>(messages.Select(message => message.Record).ToList(), TimeSpan.FromMinutes(1));
                return CommittableOffsetBatch.Of(messages.Select(message => message.CommittableOffset));
            })
            .ToMaterialized(Committer.Sink(), DrainingControl.Create)
            .Run(system.Materializer());

        await _allOrdersBilled.Task.WaitAsync(Deadline);
        await stream.DrainAndShutdownAsync();
        Assert.Equal([3L], await GetCommittedOffsetsAsync("billing-5"));
    }

    private async Task SendOrdersAsync(string topic)
    {
        for (var apples = 1; apples <= 3; apples++)
        {
            await Client.SendAsync(topic, "alice", $"{apples} apples", Deadline);
        }
    }

    private Task BillAsync(ConsumedRecord<string, string> order)
    {
        Assert.EndsWith("apples", order.Value, StringComparison.Ordinal);
        if (Interlocked.Increment(ref _billedOrderCount) == 3)
        {
            _allOrdersBilled.SetResult();
        }

        return Task.CompletedTask;
    }

    private sealed class Clerk : ReceiveActor
    {
        public Clerk(TaskCompletionSource billed)
        {
            var orders = 0;
            Receive<List<ConsumedRecord<string, string>>>(batch =>
            {
                orders += batch.Count;
                if (orders == 3)
                {
                    billed.SetResult();
                }

                Sender.Tell(Done.Instance);
            });
        }
    }
}
