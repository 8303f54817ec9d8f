using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Keys;

[Collection(NodeFixture.Collection)]
public sealed class KeyClientTests(NodeFixture node)
{
    private MilenaClient Client => node.Broker.Client;

    private KeyClient Keys => Client.Keys;

    [Fact]
    public async Task An_append_succeeds_only_on_the_expected_version()
    {
        var topic = await CreateTopicAsync(partitions: 4);
        Assert.Equal(KeyVersion.None, (await Keys.ReadLatestAsync<string, string>(topic, "alice")).Version);

        var first = await Keys.AppendAsync(topic, "alice", KeyVersion.None, "opened");
        var third = await Keys.AppendRecordsAsync(
            topic, "alice", first, [new KeyRecord<string>("in", [new("by", [7])]), new("out")]);

        foreach (var expected in new[] { KeyVersion.None, first, third + 1 })
        {
            var conflict = await Assert.ThrowsAsync<VersionConflictException>(
                () => Keys.AppendAsync(topic, "alice", expected, "late"));
            Assert.Equal((expected, third), (conflict.ExpectedVersion, conflict.ActualVersion));
        }

        var last = await Keys.AppendAsync<string, string>(topic, "alice", KeyVersion.Any, null);
        var records = await Keys.ReadAsync<string, string>(topic, "alice").ToListAsync();
        Assert.Equal(
            [(first, "opened"), (third - 1, "in"), (third, "out"), (last, null)],
            records.Select(record => (record.Offset, record.Value)));
        Assert.Equal([7], Assert.Single(records[1].Headers).Value);
        Assert.Equal(["out", null], await ReadValuesAsync(topic, "alice", from: third));
        Assert.False(Assert.Single((await Keys.ReadLatestAsync<string, string>(topic, "alice")).Records).HasValue);
        var versionOnly = await Keys.ReadPageAsync<string, string>(topic, "alice", maxRecords: 0);
        Assert.Equal((0, last), (versionOnly.Records.Count, versionOnly.Version));
    }

    [Fact]
    public async Task Conditional_appends_stay_atomic_among_concurrent_conditional_and_unconditional_writers()
    {
        var topic = await CreateTopicAsync();
        var appended = new List<(long Expected, long Version)>();

        // Writers 0 and 1 write unconditionally. Each append of the other writers must directly follow the version that
        // it expected.
        await Task.WhenAll(Enumerable.Range(0, 18).Select(writer => Task.Run(async () =>
        {
            var done = 0;
            var expected = KeyVersion.None;
            while (done < 25)
            {
                try
                {
                    var version = writer switch
                    {
                        0 => (await Client.SendAsync(topic, "counter", "plain")).Offset,
                        1 => await Keys.AppendAsync(topic, "counter", KeyVersion.Any, "any"),
                        _ => await Keys.AppendAsync(topic, "counter", expected, "conditional"),
                    };
                    lock (appended)
                    {
                        appended.Add((writer < 2 ? version - 1 : expected, version));
                    }

                    done = done + 1;
                    expected = version;
                }
                catch (VersionConflictException conflict)
                {
                    expected = conflict.ActualVersion;
                }
            }
        }))).InTime();

        Assert.Equal(Enumerable.Range(0, 18 * 25).Select(offset => (offset - 1L, (long)offset)), appended.Order());
        Assert.Equal(18 * 25, (await ReadValuesAsync(topic, "counter")).Count);
    }

    [Theory]
    [InlineData(KeyVersion.None)]
    [InlineData(KeyVersion.Any)]
    public async Task A_retry_after_a_lost_response_neither_appends_twice_nor_conflicts(long expected)
    {
        var topic = await CreateTopicAsync();
        var responses = 0;
        var transport = new WatchedTransport
        {
            Responded = async (key, _) =>
            {
                if (key == ApiKey.AppendToKeys && Interlocked.Increment(ref responses) == 1)
                {
                    await Keys.AppendAsync(topic, "alice", 0, "other");
                    throw new IOException("The response is lost.");
                }
            },
        };
        await using var lossyClient = MilenaClient.Connect(transport, node.Address);

        Assert.Equal(0, await lossyClient.Keys.AppendAsync(topic, "alice", expected, "own"));

        Assert.Equal(["own", "other"], await ReadValuesAsync(topic, "alice"));
    }

    [Fact]
    public async Task An_append_id_deduplicates_per_key()
    {
        var topic = await CreateTopicAsync();
        Task<long> AppendAsync(string key, long expected) =>
            Keys.AppendRecordsAsync(topic, key, expected, [new KeyRecord<string>("paid")], appendId: "payment 7");

        var versions = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => AppendAsync("alice", KeyVersion.Any)));

        Assert.All(versions, version => Assert.Equal(0, version));
        Assert.Equal(0, await AppendAsync("alice", 0));
        Assert.Equal(1, await AppendAsync("bob", KeyVersion.None));
    }

    [Theory]
    [InlineData("producer")]
    [InlineData("zstd")]
    public async Task A_known_append_id_succeeds_only_with_the_same_values(string compression)
    {
        var topic = await CreateTopicAsync(partitions: 1, ("compression.type", compression));
        string?[][] contents = [["a"], ["b"], [""], [null], ["a", "a"], ["b", "a"], ["a", "b"], [null, "a"]];
        var attempts = 0;
        foreach (var (id, first) in contents.Index())
        {
            var version = await AppendAsync(id, first);
            Assert.Equal(version, await AppendAsync(id, first));
            foreach (var other in contents.Where(content => content != first))
            {
                var conflict = await Assert.ThrowsAsync<AppendIdConflictException>(() => AppendAsync(id, other));
                Assert.Equal(version, conflict.Version);
            }
        }

        Assert.Equal(contents.SelectMany(values => values), await ReadValuesAsync(topic, "alice"));

        Task<long> AppendAsync(int id, string?[] values)
        {
            attempts++;
            var time = DateTimeOffset.UnixEpoch.AddDays(attempts);
            var records = values.Select(value => new KeyRecord<string>(value, [new("trace", [(byte)attempts])], time));
            return Keys.AppendRecordsAsync(topic, "alice", KeyVersion.Any, records.ToList(), appendId: $"{id}");
        }
    }

    [Fact]
    public async Task A_timestamp_before_1970_is_refused()
    {
        var topic = await CreateTopicAsync();
        var time = DateTimeOffset.UnixEpoch.AddDays(-1);
        async Task SendAsync() => await Client.SendAsync(topic, "a", "v", timestamp: time);

        await AssertFailsAsync("before 1970", SendAsync());
        await AssertFailsAsync(
            "before 1970",
            Keys.AppendRecordsAsync(topic, "a", KeyVersion.Any, [new KeyRecord<string>("v", Timestamp: time)]));
    }

    [Fact]
    public async Task Reads_see_only_committed_transactions_and_an_open_one_blocks_only_its_keys()
    {
        var topic = await CreateTopicAsync();
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = topic });
        await using var clientWithoutRetries = node.Broker.CreateClient(
            new ClientOptions { CallTimeout = TimeSpan.Zero });
        var version = await Keys.AppendAsync(topic, "alice", KeyVersion.None, "first");
        foreach (var commits in new[] { false, true })
        {
            await using var transaction = await producer.BeginTransactionAsync();
            var pending = await producer.SendAsync(
                topic, "alice", $"commits {commits}", Serdes.For<string>(), Serdes.For<string>());

            Assert.Equal(version, (await Keys.ReadLatestAsync<string, string>(topic, "alice")).Version);
            var other = await Keys.AppendAsync(topic, "bob", KeyVersion.Any, "free");
            Assert.Equal(other, (await Keys.ReadLatestAsync<string, string>(topic, "bob")).Version);
            var error = await Assert.ThrowsAsync<ClientException>(
                () => clientWithoutRetries.Keys.AppendAsync(topic, "alice", version, "early"));
            Assert.Equal(ErrorCode.ConcurrentTransactions, error.Code);

            await (commits ? transaction.CommitAsync() : transaction.AbortAsync());
            version = await Keys.AppendAsync(topic, "alice", commits ? pending.Offset : version, "next");
        }

        Assert.Equal(["first", "next", "commits True", "next"], await ReadValuesAsync(topic, "alice"));
    }

    [Fact]
    public async Task A_key_version_does_not_decrease_when_its_records_are_deleted()
    {
        var topic = await CreateTopicAsync();
        var old = await Keys.AppendAsync(topic, "alice", KeyVersion.None, "old");
        await Keys.AppendAsync(topic, "alice", old, "newer");
        await Client.Admin.DeleteRecordsAsync(new TopicPartition(topic, 0), before: 2);

        var page = await Keys.ReadPageAsync<string, string>(topic, "alice");

        Assert.Equal((0, 1), (page.Records.Count, page.Version));
        await Assert.ThrowsAsync<VersionConflictException>(() => Keys.AppendAsync(topic, "alice", old, "stale"));
        Assert.Equal(2, await Keys.AppendAsync(topic, "alice", page.Version, "again"));
    }

    [Fact]
    public async Task Sizes_at_each_limit_are_accepted_and_the_error_for_larger_ones_names_the_limit()
    {
        var topic = await CreateTopicAsync(partitions: 3, ("compression.type", "zstd"));
        var key = new string('k', KeyIndexes.MaxKeyBytes);
        KeyRecord<string>[] CreateRecords(int count) =>
            [.. Enumerable.Range(0, count).Select(index => new KeyRecord<string>($"{index}"))];
        var large = new string('v', 1_000_000);

        await Keys.AppendRecordsAsync(topic, "", KeyVersion.None, CreateRecords(KeyIndexes.MaxRecordsPerAppend));
        for (var i = 0; i < 4; i++)
        {
            await Keys.AppendAsync(topic, key, KeyVersion.Any, large);
        }

        Assert.Equal(
            CreateRecords(KeyIndexes.MaxRecordsPerAppend).Select(record => record.Value),
            await ReadValuesAsync(topic, ""));
        Assert.Equal([large, large, large, large], await ReadValuesAsync(topic, key));
        await AssertFailsAsync("4096", Keys.AppendAsync(topic, key + "k", KeyVersion.Any, "v"));
        await AssertFailsAsync("4096", Keys.ReadLatestAsync<string, string>(topic, key + "k"));
        await AssertFailsAsync("4096", Client.SendAsync(topic, key + "k", "v").AsTask());
        await AssertFailsAsync(
            "10000",
            Keys.AppendRecordsAsync(topic, "a", KeyVersion.Any, CreateRecords(KeyIndexes.MaxRecordsPerAppend + 1)));
        await AssertFailsAsync(
            "128",
            Keys.AppendRecordsAsync(topic, "a", KeyVersion.Any, CreateRecords(1), appendId: new string('i', 129)));
        await AssertFailsAsync("1048576", Keys.AppendAsync(topic, "a", KeyVersion.Any, large + large));
    }

    [Fact]
    public async Task Operations_that_would_hide_a_key_from_reads_are_rejected()
    {
        var indexed = await CreateTopicAsync(partitions: 2);
        var plain = await CreateTopicAsync(partitions: 2, (KeyIndexes.Setting, "false"));
        var wrongPartition = 1 - Murmur2Hash.PartitionOf("alice"u8, 2);

        await AssertFailsAsync(
            "murmur2_random", Client.SendAsync(indexed, "alice", "v", partition: wrongPartition).AsTask());
        await AssertFailsAsync("keys would move", Client.Admin.CreatePartitionsAsync(indexed, 3));
        await AssertFailsAsync(
            "when it is created",
            Client.Admin.AlterConfigAsync(ConfigResource.Topic(plain), KeyIndexes.Setting, "true"));
        await AssertFailsAsync("has no key index", Keys.AppendAsync(plain, "alice", KeyVersion.Any, "v"));
        await AssertFailsAsync("does not exist", Keys.ReadLatestAsync<string, string>("no-such-topic", "alice"));
        Assert.DoesNotContain(await Client.Admin.ListTopicsAsync(), topic => topic.Name == "no-such-topic");
    }

    [Fact]
    public async Task A_topic_can_forbid_plain_producers()
    {
        var topic = await CreateTopicAsync(partitions: 1, (KeyIndexes.ConditionalOnlySetting, "true"));

        await AssertFailsAsync("only conditional appends", Client.SendAsync(topic, "alice", "v").AsTask());

        Assert.Equal(0, await Keys.AppendAsync(topic, "alice", KeyVersion.None, "v"));
        await AssertFailsAsync(
            "needs", Client.Admin.AlterConfigAsync(ConfigResource.Topic(topic), KeyIndexes.Setting, "false"));
    }

    [Fact]
    public async Task An_existing_partition_is_indexed_when_the_setting_is_turned_on()
    {
        var topic = await CreateTopicAsync(partitions: 1, (KeyIndexes.Setting, "false"));
        for (var i = 0; i < 200_000; i++)
        {
            await Client.PostAsync(topic, $"{i % 50_000}", $"{i}");
        }

        await Client.Producer.FlushAsync();
        await Client.Admin.AlterConfigAsync(ConfigResource.Topic(topic), KeyIndexes.Setting, "true");
        await node.Broker.WaitForMetadataAsync();

        Assert.Equal(["7", "50007", "100007", "150007"], await ReadValuesAsync(topic, "7"));
        Assert.Equal(200_000, await Keys.AppendAsync(topic, "7", 150_007, "next"));
    }

    private static async Task AssertFailsAsync(string expectedMessagePart, Task call)
    {
        var error = await Assert.ThrowsAnyAsync<ClientException>(() => call.InTime());
        Assert.Contains(expectedMessagePart, error.Message, StringComparison.Ordinal);
    }

    private async Task<List<string?>> ReadValuesAsync(string topic, string key, long from = 0) =>
        await Keys.ReadAsync<string, string>(topic, key, from).Select(record => record.Value).ToListAsync();

    private async Task<string> CreateTopicAsync(int partitions = 1, params (string Name, string Value)[] settings)
    {
        var configs = settings.ToDictionary();
        configs.TryAdd(KeyIndexes.Setting, "true");
        var topic = new NewTopic($"keys-{Guid.NewGuid():N}", partitions) { Configs = configs };
        (await Client.Admin.CreateTopicsAsync([topic])).ThrowIfFailed();
        return topic.Name;
    }
}
