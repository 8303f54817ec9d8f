using Confluent.Kafka;
using Milena.Client;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Coordination;

/// <summary>
/// A group with librdkafka's defaults reads every remaining record once, whatever happens to its topic during a pause.
/// </summary>
[Trait("Set", "Full")]
public sealed class KnownGroupTests(TransactionTests.Nodes nodes) : IClassFixture<TransactionTests.Nodes>
{
    /// <summary>The oracle: the offsets of the unread records in each partition.</summary>
    private readonly List<List<long>> _unread = [];

    private string _topic = "";

    private enum Change
    {
        None,
        AddPartition,
        DeleteUnreadRecords,
        RecreateTopic,
    }

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(usual: 1, nightly: 30)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task A_group_that_has_joined_skips_no_record_that_the_log_has(int seed)
    {
        var random = new Random(seed);
        _topic = nodes.CreateTopic(partitions: 3);
        _unread.AddRange([[], [], []]);
        Assert.Empty(ReadToEnd());

        Change[] changes = [.. Enum.GetValues<Change>()];
        random.Shuffle(changes);
        foreach (var change in changes)
        {
            await ApplyAsync(change, random);
            await WriteAsync(random.Next(_unread.Count), count: random.Next(1, 4));

            var expected = _unread.SelectMany((offsets, index) => offsets.Select(offset => (index, offset)));
            Assert.Equal($"{change}: {string.Join(' ', expected)}", $"{change}: {string.Join(' ', ReadToEnd())}");
            _unread.ForEach(offsets => offsets.Clear());
        }
    }

    [Fact]
    public async Task A_new_group_begins_at_the_end_and_one_that_must_not_reset_reports_its_gap()
    {
        _topic = nodes.CreateTopic(partitions: 1);
        _unread.Add([]);
        await WriteAsync(partition: 0, count: 1);
        Assert.Empty(ReadToEnd());

        await ApplyAsync(Change.DeleteUnreadRecords, new Random(1));
        using var consumer = CreateConsumer(AutoOffsetReset.Error);
        consumer.Assign(new TopicPartitionOffset(_topic, 0, 0));

        var failure = Assert.Throws<ConsumeException>(() => consumer.Consume(Wait.Token()));
        Assert.Equal(ErrorCode.Local_AutoOffsetReset, failure.Error.Code);
    }

    [Fact]
    public async Task A_group_that_joins_an_empty_topic_gets_its_offsets_with_the_first_request()
    {
        _topic = nodes.CreateTopic(partitions: 2);
        await nodes.Cluster.WhenMetadataIsAppliedAsync();
        List<TopicPartitionOffset> offsets = [];
        using var consumer = CreateBuilder(reset: null)
            .SetPartitionsAssignedHandler(
                (member, partitions) => { offsets = member.Committed(partitions, Wait.Timeout); })
            .Build();

        consumer.Subscribe(_topic);
        Assert.True(consumer.Consume(Wait.Token()).IsPartitionEOF);

        Assert.Equal([0, 0], offsets.Select(offset => offset.Offset.Value));
        consumer.Close();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public async Task A_running_consumer_reads_a_recreated_topic_from_its_start(int newRecords)
    {
        _topic = nodes.CreateTopic(partitions: 1);
        _unread.Add([]);
        await WriteAsync(partition: 0, count: 3);
        using var consumer = CreateConsumer(reset: null);
        consumer.Assign(new TopicPartitionOffset(_topic, 0, 0));
        Assert.Equal([0, 1, 2], [ReadOffset(), ReadOffset(), ReadOffset()]);

        consumer.Pause(consumer.Assignment);
        await ApplyAsync(Change.RecreateTopic, new Random(1));
        await WriteAsync(partition: 0, newRecords);
        consumer.Resume(consumer.Assignment);

        Assert.Equal(0, ReadOffset());

        long ReadOffset()
        {
            var deadline = Wait.Token();
            while (true)
            {
                if (consumer.Consume(deadline) is { IsPartitionEOF: false } record)
                {
                    return record.Offset;
                }
            }
        }
    }

    private async Task ApplyAsync(Change change, Random random)
    {
        await using var client = MilenaClient.Connect(nodes.Cluster.BootstrapServers);
        switch (change)
        {
            case Change.AddPartition:
                _unread.Add([]);
                await client.Admin.CreatePartitionsAsync(_topic, _unread.Count);
                await WriteAsync(_unread.Count - 1, count: 2);
                break;
            case Change.DeleteUnreadRecords:
                var partition = random.Next(_unread.Count);
                await WriteAsync(partition, count: 4);
                _unread[partition].RemoveRange(0, 2);
                await client.Admin.DeleteRecordsAsync(new(_topic, partition), before: _unread[partition][0]);
                break;
            case Change.RecreateTopic:
                await client.Admin.DeleteTopicAsync(_topic);
                await client.Admin.CreateTopicAsync(_topic, _unread.Count);
                break;
        }
    }

    private async Task WriteAsync(int partition, int count)
    {
        await nodes.Cluster.WhenMetadataIsAppliedAsync();
        await using var client = MilenaClient.Connect(nodes.Cluster.BootstrapServers);
        for (var number = 0; number < count; number++)
        {
            var position = await client.SendAsync(_topic, "key", "value", partition: partition);
            _unread[partition].Add(position.Offset);
        }
    }

    private List<(int Partition, long Offset)> ReadToEnd()
    {
        using var consumer = CreateConsumer(reset: null);
        consumer.Subscribe(_topic);
        var records = new List<(int, long)>();
        var endedPartitions = new HashSet<int>();
        while (endedPartitions.Count < _unread.Count)
        {
            var result = consumer.Consume(Wait.Token());
            if (result.IsPartitionEOF)
            {
                endedPartitions.Add(result.Partition);
            }
            else
            {
                records.Add((result.Partition, result.Offset));
            }
        }

        consumer.Close();
        return [.. records.Order()];
    }

    private IConsumer<Ignore, Ignore> CreateConsumer(AutoOffsetReset? reset) => CreateBuilder(reset).Build();

    private ConsumerBuilder<Ignore, Ignore> CreateBuilder(AutoOffsetReset? reset) =>
        new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig
        {
            BootstrapServers = nodes.Cluster.BootstrapServers,
            GroupId = _topic,
            AutoOffsetReset = reset,
            EnablePartitionEof = true,
            FetchWaitMaxMs = 10,
        }).SetLogHandler((_, _) => { });
}
