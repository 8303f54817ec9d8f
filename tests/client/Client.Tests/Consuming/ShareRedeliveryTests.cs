namespace Milena.Client.Tests.Consuming;

/// <summary>A broker sends whole batches, of which a share consumer may have acquired only some records.</summary>
[Trait("Set", "Full")]
[Collection(NodeFixture.Collection)]
public sealed class ShareRedeliveryTests(NodeFixture node) : ConsumerTest(node)
{
    [SkippableFact]
    public async Task Accepted_records_between_released_ones_of_a_batch_are_not_delivered_again()
    {
        const string Name = "partly-released";
        await Client.Admin.AlterConfigAsync(
            ConfigResource.Group(Name), "share.auto.offset.reset", "earliest", Deadline);
        CreateTopic(Name, 1);
        await using var producer = Client.CreateProducer(new ProducerOptions { Linger = TimeSpan.FromMinutes(1) });
        for (var number = 0; number < 5; number++)
        {
            await producer.PostAsync(
                Name, null, number, Serdes.For<string>(), Serdes.For<int>(), cancellation: Deadline);
        }

        await producer.FlushAsync(Deadline);
        var options = new ShareConsumerOptions { AcceptsByItself = false };
        await using var consumer = Client.CreateShareConsumer<string, int>([Name], Name, options);
        foreach (var record in await TakeRecordsAsync(5))
        {
            consumer.Acknowledge(record, record.Value % 2 == 0 ? Acknowledgement.Release : Acknowledgement.Accept);
        }

        await consumer.CommitAsync(Deadline);
        var redelivered = await TakeRecordsAsync(3);
        Assert.Equal([0, 2, 4], redelivered.Select(record => record.Value).Order());

        async Task<List<ConsumedRecord<string, int>>> TakeRecordsAsync(int count)
        {
            var records = new List<ConsumedRecord<string, int>>();
            while (records.Count < count)
            {
                records.AddRange(await consumer.NextBatchAsync(Deadline));
            }

            return records;
        }
    }
}
