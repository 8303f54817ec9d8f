using Akka;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Supervision;
using Milena.Client.Akka;
using Milena.Model;

namespace Milena.Client.Tests.ActorSystems;

[Trait("Set", "Full")]
public sealed class ProducerSinkTests(NodeFixture node) : StreamTest(node)
{
    private ProducerSettings<string, int> SinkSettings => new(Client);

    [Fact]
    public async Task Records_are_written_in_the_order_of_the_stream()
    {
        await Client.Admin.CreateTopicAsync("order", 1, cancellation: Deadline);
        await Source.From(Enumerable.Range(0, 5000))
            .Select(number => new ProducerRecord<string, int>("order", "key", number))
            .RunWith(MilenaProducer.PlainSink(SinkSettings), Materializer).WaitAsync(Deadline);
        var values = await MilenaConsumer.PlainSource(
            new ConsumerSettings<string, int>(Client, Group: null), Subscriptions.Topics("order"))
            .Select(record => record.Value).Take(5000).RunWith(Sink.Seq<int>(), Materializer).WaitAsync(Deadline);
        Assert.Equal(Enumerable.Range(0, 5000), values);
    }

    [Fact]
    public async Task Pass_through_values_are_emitted_in_order_with_the_record_positions()
    {
        await Client.Admin.CreateTopicAsync("pass", 2, cancellation: Deadline);
        ProducerRecord<string, int> CreateRecord(int partition, int value) =>
            new("pass", "key", value) { Partition = partition };
        var results = await Source.From([
                ProducerMessage.Single(CreateRecord(0, 1), "one"),
                ProducerMessage.Multi([CreateRecord(0, 2), CreateRecord(1, 3)], "two"),
                ProducerMessage.PassThrough<string, int, string>("none"),
            ])
            .Via(MilenaProducer.FlexiFlow<string, int, string>(SinkSettings))
            .RunWith(Sink.Seq<ProducerResult<string, int, string>>(), Materializer)
            .WaitAsync(Deadline);
        Assert.Equal(["one", "two", "none"], results.Select(result => result.PassThrough));
        Assert.Equal(
            [new("pass", 0, 0), new("pass", 0, 1), new RecordPosition("pass", 1, 0)],
            results.SelectMany(result => result.Positions));
    }

    [Fact]
    public async Task CommittableSink_commits_offsets_after_the_records_are_written()
    {
        await FillAsync("from", 2, 200);
        await Client.Admin.CreateTopicAsync("to", 1, cancellation: Deadline);
        var control = MilenaConsumer.CommittableSource(CreateConsumerSettings("movers"), Subscriptions.Topics("from"))
            .Select(
                message => ProducerMessage.Single(
                    new ProducerRecord<string, int>("to", message.Record.Key, message.Record.Value),
                    message.CommittableOffset))
            .ToMaterialized(
                MilenaProducer.CommittableSink(SinkSettings, new CommitterSettings { MaxBatch = 50 }),
                DrainingControl.Create)
            .Run(Materializer);
        var arrived = await MilenaConsumer.PlainSource(
            new ConsumerSettings<string, int>(Client, Group: null), Subscriptions.Topics("to"))
            .Select(record => record.Value).Take(400).RunWith(Sink.Seq<int>(), Materializer).WaitAsync(Deadline);
        await control.DrainAndShutdownAsync().WaitAsync(Deadline);
        Assert.Equal(Enumerable.Range(0, 200).SelectMany(number => new[] { number, number }), arrived.Order());
        Assert.Equal([200L, 200], await GetCommittedOffsetsAsync("movers"));
    }

    [Theory]
    [InlineData(Directive.Resume)]
    [InlineData(Directive.Stop)]
    public async Task The_supervision_strategy_handles_rejected_records(Directive directive)
    {
        var topic = $"refuse-{directive}";
        await Client.Admin.CreateTopicAsync(topic, 1, cancellation: Deadline);
        var results = Source.From(["small", new string('x', 2_000_000), "last"])
            .Select(text => ProducerMessage.Single(new ProducerRecord<string, string>(topic, "key", text), text.Length))
            .Via(MilenaProducer.FlexiFlow<string, string, int>(new ProducerSettings<string, string>(Client)))
            .WithAttributes(ActorAttributes.CreateSupervisionStrategy(_ => directive))
            .Select(result => result.PassThrough).RunWith(Sink.Seq<int>(), Materializer).WaitAsync(Deadline);
        if (directive == Directive.Resume)
        {
            Assert.Equal([5, 4], await results);
        }
        else
        {
            Assert.Equal(ErrorCode.MessageTooLarge, (await Assert.ThrowsAsync<ClientException>(() => results)).Code);
        }
    }
}
