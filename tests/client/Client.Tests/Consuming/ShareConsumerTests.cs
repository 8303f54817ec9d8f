using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

/// <summary>Share groups (KIP-932): each record goes to one member, and is redelivered until it is accepted.</summary>
public abstract class ShareConsumerTests(IServer server) : ConsumerTest(server)
{
    protected static readonly ShareConsumerOptions ManualAcknowledgement = new()
    {
        AcceptsByItself = false,
        MaxWait = TimeSpan.FromMilliseconds(100),
    };

    [SkippableFact]
    public async Task Members_share_the_records_of_one_partition()
    {
        await PrepareAsync("shared", 1);
        await using var first = Client.CreateShareConsumer<string, int>(["shared"], "shared", ManualAcknowledgement);
        await using var second = Client.CreateShareConsumer<string, int>(["shared"], "shared", ManualAcknowledgement);
        var firstRecord = first.NextAsync(Deadline).AsTask();
        var secondRecord = second.NextAsync(Deadline).AsTask();
        for (var number = 0; !firstRecord.IsCompleted || !secondRecord.IsCompleted; number++)
        {
            // A whole batch goes to the member that fetches first, so keep sending until both members have a record.
            await SendAsync("shared", 0, number, 1);
        }

        // On a slow machine a record's lock may expire, and then both members legitimately get the same record.
        Assert.True(
            (await secondRecord).DeliveryCount > 1
                || (await firstRecord).DeliveryCount > 1
                || (await firstRecord).Value != (await secondRecord).Value,
            "Two members have one record in hand.");
    }

    [SkippableFact]
    public async Task Released_and_unacknowledged_records_are_redelivered()
    {
        await PrepareAsync("answered", 1);
        await SendAsync("answered", 0, 0, 4);
        await using (var first = Client.CreateShareConsumer<string, int>(
            ["answered"], "answered", ManualAcknowledgement))
        {
            foreach (var record in await ReadAsync(first, 4))
            {
                if (record.Value != 3)
                {
                    var acknowledgement = record.Value switch
                    {
                        0 => Acknowledgement.Accept,
                        1 => Acknowledgement.Reject,
                        _ => Acknowledgement.Release,
                    };
                    first.Acknowledge(record, acknowledgement);
                    Assert.Throws<InvalidOperationException>(() => first.Acknowledge(record));
                }
            }

            await first.CommitAsync(Deadline);
            var redelivered = await first.NextAsync(Deadline);
            Assert.Equal((2, 2), (redelivered.Value, redelivered.DeliveryCount));
            await first.RenewAsync(redelivered, Deadline);
        }

        // The first member left without acknowledging records 2 and 3.
        await using var second = Client.CreateShareConsumer<string, int>(["answered"], "answered");
        Assert.Equal(
            [(2, 3), (3, 2)],
            (await ReadAsync(second, 2)).Select(record => (record.Value, record.DeliveryCount)).Order());
        await second.CommitAsync(Deadline);
    }

    /// <remarks>Each case waits until a record's lock expires, so both run at the same time.</remarks>
    [SkippableFact]
    public Task A_commit_fails_if_an_earlier_acknowledgement_was_lost() =>
        Task.WhenAll(CheckLostAcceptanceAsync(acceptsFirst: false), CheckLostAcceptanceAsync(acceptsFirst: true));

    /// <param name="acceptsFirst">
    /// If true, the connection breaks while the acknowledgement is in flight. If false, it breaks before that.
    /// </param>
    private async Task CheckLostAcceptanceAsync(bool acceptsFirst)
    {
        var name = $"lost-acceptance-{acceptsFirst}";
        // The broker's minimum. A much shorter lock could also expire before the last commit on a busy machine.
        await Client.Admin.AlterConfigAsync(
            ConfigResource.Group(name), "share.record.lock.duration.ms", "15000", Deadline);
        await PrepareAsync(name, 1);
        await SendAsync(name, 0, 0, 1);
        var isBroken = false;
        await using var client = MilenaClient.Connect(
            new WatchedTransport { Asking = BreakOnce }, Address, new ClientOptions());
        await using var consumer = client.CreateShareConsumer<string, int>([name], name, ManualAcknowledgement);
        var record = await consumer.NextAsync(Deadline);
        if (!acceptsFirst)
        {
            await Assert.ThrowsAsync<CommitFailedException>(() => consumer.RenewAsync(record, Deadline));
        }

        consumer.Acknowledge(record);
        await Assert.ThrowsAsync<CommitFailedException>(() => consumer.CommitAsync(Deadline));

        // The loss is reported once.
        var redelivered = await consumer.NextAsync(Deadline);
        Assert.Equal(record.Offset, redelivered.Offset);
        consumer.Acknowledge(redelivered);
        await consumer.CommitAsync(Deadline);

        void BreakOnce(ApiKey key, IRequestMessage request)
        {
            if (key == ApiKey.ShareAcknowledge && !isBroken)
            {
                isBroken = true;
                throw new IOException("The connection is lost.");
            }
        }
    }

    [SkippableFact]
    public async Task A_job_that_outlasts_its_lock_is_kept_and_leaves_the_other_jobs_to_other_members()
    {
        Skip.IfNot(TestProfile.IsNightly, "Outlasts a lock in real time: nightly.");
        const string Name = "long-job";
        await Client.Admin.AlterConfigAsync(
            ConfigResource.Group(Name), "share.record.lock.duration.ms", "15000", Deadline);
        await PrepareAsync(Name, 1);
        await SendAsync(Name, 0, 0, 100);
        using var renewed = new SemaphoreSlim(0);
        await using var client = MilenaClient.Connect(new WatchedTransport { Asking = CountRenewal }, Address);
        await using var slow = client.CreateShareConsumer<string, int>([Name], Name);
        Assert.Equal(0, (await slow.NextAsync(Deadline)).Offset);

        await using var quick = Client.CreateShareConsumer<string, int>([Name], Name);
        for (var offset = 1; offset < 100; offset++)
        {
            var record = await quick.NextAsync(Deadline);
            Assert.Equal((offset, 1), (record.Offset, record.DeliveryCount));
        }

        await quick.CommitAsync(Deadline);

        // Renewals are at least a third of the lock apart.
        for (var renewal = 0; renewal < 4; renewal++)
        {
            await renewed.WaitAsync(Deadline);
        }

        await slow.CommitAsync(Deadline);

        void CountRenewal(ApiKey key, IRequestMessage request)
        {
            if (request is ShareAcknowledgeRequest { IsRenewAck: true })
            {
                renewed.Release();
            }
        }
    }

    [SkippableFact]
    public async Task Without_renewals_an_unacknowledged_record_returns_after_the_lock_of_the_group()
    {
        Skip.IfNot(TestProfile.IsNightly, "Outlasts a lock in real time: nightly.");
        const string Name = "left-behind";
        await Client.Admin.AlterConfigAsync(
            ConfigResource.Group(Name), "share.record.lock.duration.ms", "15000", Deadline);
        await PrepareAsync(Name, 1);
        await SendAsync(Name, 0, 0, 1);
        await using var consumer = Client.CreateShareConsumer<string, int>(
            [Name], Name, ManualAcknowledgement with { MaxProcessingTime = TimeSpan.Zero });

        var deliveries = await ReadAsync(consumer, 2);
        Assert.Equal([1, 2], deliveries.Select(record => record.DeliveryCount));
        deliveries.ForEach(record => consumer.Acknowledge(record));
    }

    [SkippableFact]
    public async Task Records_before_an_unreadable_one_are_returned_before_the_error()
    {
        await PrepareAsync("text-shared", 1);
        await using var producer = Client.CreateProducer(new ProducerOptions { Linger = TimeSpan.FromMinutes(1) });
        await producer.PostAsync("text-shared", null, [0, 0, 0, 7], cancellation: Deadline);
        await producer.PostAsync("text-shared", null, "seven"u8.ToArray(), cancellation: Deadline);
        await producer.FlushAsync(Deadline);
        await using var consumer = Client.CreateShareConsumer<string, int>(["text-shared"], "text-shared");
        Assert.Equal([7], (await consumer.NextBatchAsync(Deadline)).Select(record => record.Value));
        Assert.Equal(
            1,
            (await Assert.ThrowsAsync<UnreadableRecordException>(async () => await consumer.NextBatchAsync(Deadline)))
                .Offset);
    }

    /// <summary>
    /// Creates a topic, and configures a share group of the same name to start at the earliest offset.
    /// </summary>
    protected async Task PrepareAsync(string name, int partitions)
    {
        await Client.Admin.AlterConfigAsync(
            ConfigResource.Group(name), "share.auto.offset.reset", "earliest", Deadline);
        // Create the topic last: a broker that knows the topic has then also applied the group config.
        CreateTopic(name, partitions);
    }

    protected async Task<List<ConsumedRecord<string, int>>> ReadAsync(ShareConsumer<string, int> consumer, int count)
    {
        var records = new List<ConsumedRecord<string, int>>();
        while (records.Count < count)
        {
            records.AddRange(await consumer.NextBatchAsync(Deadline));
        }

        return records;
    }
}

/// <summary>Adds tests for features that exist only in Milena, or in Kafka 4.4 and later.</summary>
[Trait("Set", "Full")]
[Collection(NodeFixture.Collection)]
public sealed class ShareConsumerOnMilenaTests(NodeFixture node) : ShareConsumerTests(node)
{
    [SkippableFact]
    public async Task A_record_that_members_fetch_but_never_read_keeps_its_deliveries()
    {
        const string Name = "unread";
        await PrepareAsync(Name, 1);
        await SendAsync(Name, 0, 0, 100);
        await using (var first = Client.CreateShareConsumer<string, int>([Name], Name))
        {
            // Quick reads make the fetches grow beyond what is read.
            await first.Take(10).ToListAsync(Deadline);
            await first.CommitAsync(Deadline);
        }

        await using var second = Client.CreateShareConsumer<string, int>([Name], Name);
        Assert.All(await ReadAsync(second, 90), record => Assert.Equal(1, record.DeliveryCount));
    }

    [SkippableFact]
    public async Task Rejected_records_go_to_the_dead_letter_topic_of_the_group()
    {
        await PrepareAsync("bad", 1);
        CreateTopic("dlq.bad", 1, ("errors.deadletterqueue.group.enable", "true"));
        await Client.Admin.AlterConfigAsync(
            ConfigResource.Group("bad"), "errors.deadletterqueue.topic.name", "dlq.bad", Deadline);
        await Client.Admin.AlterConfigAsync(
            ConfigResource.Group("bad"), "errors.deadletterqueue.copy.record.enable", "true", Deadline);
        await SendAsync("bad", 0, 0, 6);
        await using var consumer = Client.CreateShareConsumer<string, int>(["bad"], "bad", ManualAcknowledgement);
        foreach (var record in await ReadAsync(consumer, 6))
        {
            consumer.Acknowledge(record, record.Value % 2 == 0 ? Acknowledgement.Reject : Acknowledgement.Accept);
        }

        await consumer.CommitAsync(Deadline);
        await using var reader = Client.CreateConsumer<string, int>(["dlq.bad"], group: null);
        foreach (var number in (int[])[0, 2, 4])
        {
            var letter = await reader.NextAsync(Deadline);
            var headers = letter.Headers.ToDictionary(
                header => header.Key, header => System.Text.Encoding.UTF8.GetString(header.Value!));
            Assert.Equal(
                (number, "bad", "bad", "1"),
                (letter.Value, headers["__dlq.errors.topic"], headers["__dlq.errors.group"],
                    headers["__dlq.errors.delivery.count"]));
        }
    }

    [SkippableFact]
    public async Task With_key_ordering_only_one_record_per_key_is_acquired_at_a_time()
    {
        await PrepareAsync("ordered", 1);
        await Client.Admin.AlterConfigAsync(ConfigResource.Group("ordered"), "share.ordering", "key", Deadline);
        for (var number = 0; number < 6; number++)
        {
            await Client.SendAsync("ordered", number % 2 == 0 ? "even" : "odd", number, cancellation: Deadline);
        }

        await using var consumer = Client.CreateShareConsumer<string, int>(
            ["ordered"], "ordered", ManualAcknowledgement);
        for (var first = 0; first < 6; first += 2)
        {
            var records = await ReadAsync(consumer, 2);
            Assert.Equal([first, first + 1], records.Select(record => record.Value).Order());
            records.ForEach(record => consumer.Acknowledge(record));
            await consumer.CommitAsync(Deadline);
        }
    }
}

[Trait("Set", "Full")]
[Collection(KafkaFixture.Collection)]
public sealed class ShareConsumerOnKafkaTests(KafkaFixture kafka) : ShareConsumerTests(kafka);
