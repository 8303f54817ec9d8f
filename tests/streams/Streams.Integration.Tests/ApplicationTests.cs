using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Applications on a real broker, each test with topics and an application of its own.</summary>
[Trait("Set", "Full")]
public sealed class ApplicationTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private readonly CancellationToken _deadline = Wait.Token();
    private readonly string _id = Guid.NewGuid().ToString("N")[..8];

    private sealed record Widget(string Colour, int Grams);

    /// <summary>On a wall-clock schedule, emits a record that exceeds the output topic's size limit.</summary>
    private sealed class Clock : Processor<string, string, string, string>
    {
        public override void Open() =>
            Context.Schedule(
                TimeSpan.FromMilliseconds(50),
                PunctuationTime.Clock,
                now => Context.Forward(new Record<string, string>("time", new string('x', 10_000), now)));

        public override void Process(Record<string, string> record)
        {
        }
    }

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task Filter_writes_matching_records_to_the_output_topic()
    {
        await CreateTopicAsync("widgets", 3);
        await CreateTopicAsync("widgets-red", 3);
        var builder = new StreamsBuilder();
        builder.Stream<string, Widget>(UniqueName("widgets"))
            .Filter((_, widget) => widget.Colour == "RED")
            .To(UniqueName("widgets-red"));
        await using var app = builder.Start(Client, UniqueName("red-widgets"));
        var json = SerdeSource.Default.For<Widget>();
        for (var i = 0; i < 30; i++)
        {
            await Client.SendAsync(UniqueName("widgets"), $"w{i}", new Widget(i % 3 == 0 ? "RED" : "BLUE", i), json);
        }

        var red = await ReadAsync<string, Widget>("widgets-red", 10, values: json);
        Assert.Equal(Enumerable.Range(0, 10).Select(i => i * 3), red.Select(record => record.Value!.Grams).Order());
    }

    [Fact]
    public async Task A_new_instance_restores_the_counts_of_the_previous_one()
    {
        await CreateTopicAsync("words", 2);
        await CreateTopicAsync("counts", 1);
        var total = 0;
        for (var round = 0; round < 3; round++)
        {
            await using var app = CountWords().Start(Client, UniqueName("count"));
            await app.WhenRunningAsync(_deadline);
            foreach (var word in new[] { "tea", "milk", "tea" })
            {
                await Client.SendAsync(UniqueName("words"), word, "x");
            }

            total += 3;
            var last = (await ReadAsync<string, long>("counts", total)).GroupBy(record => record.Key!)
                .ToDictionary(group => group.Key, group => group.Max(record => record.Value));
            Assert.Equal(
                [("milk", round + 1L), ("tea", (round + 1) * 2L)],
                last.Select(count => (count.Key, count.Value)).Order());
            var store = app.KeyValueStore<string, long>("counts");
            Assert.True(store.TryGet("tea", out var tea));
            Assert.Equal((round + 1) * 2L, tea);
            Assert.Equal(2, store.Count);
        }
    }

    [Fact]
    public async Task Instances_share_the_tasks_and_take_over_from_each_other()
    {
        await CreateTopicAsync("words", 4);
        await CreateTopicAsync("counts", 1);
        var options = new StreamsOptions
        {
            Consumer = new ConsumerOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(100) },
        };
        await using var first = CountWords().Start(Client, UniqueName("count"), options);
        await first.WhenRunningAsync(_deadline);
        await SendWordsAsync(40);
        await ReadAsync<string, long>("counts", 40);
        await using var second = CountWords().Start(Client, UniqueName("count"), options);
        await first.WhenAsync(
            () => CountEntries(second) > 0
                && CountEntries(first) > 0
                && CountEntries(first) + CountEntries(second) == 40,
            "both have a part of the words",
            second);
        await SendWordsAsync(40);
        await ReadAsync<string, long>("counts", 80);
        await second.DisposeAsync();
        await first.WhenAsync(() => CountEntries(first) == 40, "the first has all words again");
        Assert.All(first.KeyValueStore<string, long>("counts").All(), entry => Assert.Equal(2, entry.Value));
    }

    [Fact]
    public async Task GroupBy_repartitions_records_by_their_new_key()
    {
        await CreateTopicAsync("orders", 3);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("orders")).GroupBy((_, product) => product).Count("products");
        await using var app = builder.Start(Client, UniqueName("products"));
        for (var i = 0; i < 60; i++)
        {
            await Client.SendAsync(UniqueName("orders"), $"customer{i}", $"product{i % 5}");
        }

        await app.WhenAsync(
            () => app.State == StreamsState.Running
                && app.KeyValueStore<string, long>("products").All().Sum(entry => entry.Value) == 60,
            "all are counted");
        Assert.All(app.KeyValueStore<string, long>("products").All(), entry => Assert.Equal(12, entry.Value));
        var topics = (await Client.Admin.ListTopicsAsync()).Select(topic => topic.Name)
            .Where(topic => topic.StartsWith(UniqueName("products") + "-", StringComparison.Ordinal));
        Assert.Equal(
            [UniqueName("products") + "-products-changelog", UniqueName("products") + "-products-repartition"],
            topics.Order());
    }

    [Fact]
    public async Task Processed_records_are_purged_from_the_repartition_topic()
    {
        await CreateTopicAsync("orders", 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("orders")).GroupBy((_, product) => product).Count("products");
        var shortIntervals = new StreamsOptions
        {
            CommitInterval = TimeSpan.FromMilliseconds(200),
            PurgeInterval = TimeSpan.FromMilliseconds(200),
        };
        await using var app = builder.Start(Client, UniqueName("products"), shortIntervals);
        for (var i = 0; i < 20; i++)
        {
            await Client.SendAsync(UniqueName("orders"), $"customer{i}", "tea");
        }

        var partition = new Model.TopicPartition($"{UniqueName("products")}-products-repartition", 0);
        await using var consumer = Client.CreateConsumer<string, string>(null);
        await app.WhenRunningAsync(_deadline);
        await Wait.UntilAsync(
            async () => (await consumer.BeginningOffsetsAsync([partition], _deadline))[partition] >= 20);
        Assert.True(app.KeyValueStore<string, long>("products").TryGet("tea", out var count));
        Assert.Equal(20, count);
    }

    [Fact]
    public async Task A_global_table_is_fully_loaded_before_the_first_join()
    {
        await CreateTopicAsync("products", 2);
        await CreateTopicAsync("orders", 2);
        await CreateTopicAsync("named", 1);
        for (var i = 0; i < 100; i++)
        {
            await Client.SendAsync(UniqueName("products"), $"p{i}", $"product {i}");
            await Client.SendAsync(UniqueName("orders"), $"o{i}", $"p{i}");
        }

        var builder = new StreamsBuilder();
        var products = builder.GlobalTable<string, string>(UniqueName("products"));
        builder.Stream<string, string>(UniqueName("orders"))
            .Join(products, (_, product) => product, (_, name) => name)
            .To(UniqueName("named"));
        await using var app = builder.Start(Client, UniqueName("names"));
        Assert.Equal(
            Enumerable.Range(0, 100).Select(i => $"product {i}").Order(),
            (await ReadAsync<string, string>("named", 100)).Select(record => record.Value!).Order());
    }

    [Fact]
    public async Task An_application_waits_for_its_topics()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("late")).GroupByKey().Count("counts");
        var app = builder.Start(Client, UniqueName("waits"));
        var counts = app.KeyValueStore<string, long>("counts");
        Assert.Equal(StreamsState.Starting, app.State);
        Assert.Equal(
            StreamsState.Starting, Assert.Throws<StateNotReadyException>(() => counts.TryGet("tea", out _)).State);
        await CreateTopicAsync("late", 1);
        await app.WhenRunningAsync(_deadline);
        Assert.False(counts.TryGet("tea", out _));
        await app.DisposeAsync();
        Assert.Equal(
            StreamsState.Stopped, Assert.Throws<StateNotReadyException>(() => counts.TryGet("tea", out _)).State);
        Assert.Throws<StateNotReadyException>(() => counts.All());
    }

    [Fact]
    public async Task An_application_goes_on_when_one_of_its_topics_is_deleted()
    {
        await CreateTopicAsync("first", 1);
        await CreateTopicAsync("second", 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>([UniqueName("first"), UniqueName("second")]).GroupByKey().Count("counts");
        // A member that assigns partitions from stale metadata learns a second later that the topic is gone.
        await using var client = milena.Broker.CreateClient(
            new ClientOptions { MetadataMaxAge = TimeSpan.FromSeconds(1) });
        await using var app = builder.Start(
            client,
            UniqueName("both"),
            new StreamsOptions
            {
                Consumer = new ConsumerOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(100) },
            });
        var counts = app.KeyValueStore<string, long>("counts");
        await Client.SendAsync(UniqueName("first"), "tea", "x");
        await Client.SendAsync(UniqueName("second"), "tea", "x");
        await app.WhenAsync(
            () => app.State == StreamsState.Running && counts.TryGet("tea", out var tea) && tea == 2,
            "both are counted");
        (await Client.Admin.DeleteTopicsAsync([UniqueName("first")])).ThrowIfFailed();
        await milena.Broker.WhenAsync(
            async () =>
                (await Client.Admin.DescribeGroupAsync(UniqueName("both"))).Members is [{ Partitions.Count: 1 }]);
        await Client.SendAsync(UniqueName("second"), "tea", "x");
        await app.WhenAsync(
            () => app.Failure is not null || (counts.TryGet("tea", out var tea) && tea == 3), "the third is counted");
        Assert.Null(app.Failure);
    }

    [Fact]
    public async Task A_topic_that_two_patterns_match_is_refused_with_the_names_of_both()
    {
        await CreateTopicAsync("orders-eu", 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(new Regex($"^{_id}-orders"), name: "orders").GroupByKey().Count("orders-count");
        builder.Stream<string, string>(new Regex("-eu$"), name: "europe").GroupByKey().Count("europe-count");
        await using var app = builder.Start(Client, UniqueName("patterns"));
        var failure = await Assert.ThrowsAsync<StreamsException>(() => app.Completion.WaitAsync(_deadline));
        Assert.Contains(
            $"{UniqueName("orders-eu")} would be read by orders with the pattern ^{_id}-orders and by europe with the pattern -eu$",
            failure.Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_topic_pattern_keeps_its_regex_options_and_excludes_internal_topics()
    {
        await CreateTopicAsync("Words", 1);
        await CreateTopicAsync("counts", 1);
        for (var round = 1; round <= 2; round++)
        {
            // The second time, the application's own topics are there before it starts.
            var builder = new StreamsBuilder();
            builder.Stream<string, string>(
                new Regex(
                    $"^{_id}-w # words, and what else begins so",
                    RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace))
                .GroupBy((_, word) => word).Count("totals").ToStream().To(UniqueName("counts"));
            await using var app = builder.Start(Client, UniqueName("w"));
            await Client.SendAsync(UniqueName("Words"), "key", "tea");
            await app.WhenAsync(
                () => app.State == StreamsState.Running
                    && app.KeyValueStore<string, long>("totals").TryGet("tea", out var tea)
                    && tea == round,
                "the word is counted");
            Assert.Equal(1, app.KeyValueStore<string, long>("totals").Count);
        }

        Assert.Equal([1L, 2L], (await ReadAsync<string, long>("counts", 2)).Select(record => record.Value));
        var all = (await Client.Admin.ListTopicsAsync()).Select(topic => topic.Name).ToList();
        Assert.Contains(UniqueName("w-totals-changelog"), all);
    }

    [Theory]
    [InlineData("true")]
    [InlineData("false")]
    public async Task Joining_topics_with_different_partitioners_fails_and_names_them(string isOtherIndexed)
    {
        foreach (var hash in new[] { "crc32", "murmur2" })
        {
            Dictionary<string, string> settings = new()
            {
                ["milena.key.index"] = hash == "crc32" ? "true" : isOtherIndexed,
                ["milena.key.partitioner"] = hash,
            };
            await Client.Admin.CreateTopicAsync(UniqueName(hash), partitions: 2, configs: settings);
        }

        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("crc32"))
            .Join(builder.Table<string, string>(UniqueName("murmur2")), (left, right) => left + right)
            .To(UniqueName("out"));
        await using var app = builder.Start(Client, UniqueName("join"));
        var failure = await Assert.ThrowsAsync<StreamsException>(() => app.Completion.WaitAsync(_deadline));
        Assert.Contains($"{UniqueName("crc32")} has crc32", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Joining_topics_with_different_partition_counts_fails_and_names_them()
    {
        await CreateTopicAsync("three", 3);
        await CreateTopicAsync("two", 2);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("three"))
            .Join(builder.Table<string, string>(UniqueName("two")), (one, other) => one + other)
            .To(UniqueName("out"));
        await using var app = builder.Start(Client, UniqueName("join"));
        var failure = await Assert.ThrowsAsync<StreamsException>(() => app.Completion.WaitAsync(_deadline));
        Assert.Contains($"{UniqueName("three")}: 3, {UniqueName("two")}: 2", failure.Message, StringComparison.Ordinal);
        Assert.Equal((StreamsState.Failed, failure), (app.State, app.Failure));
    }

    [Fact]
    public async Task A_record_that_cannot_be_read_stops_the_application_or_goes_to_the_dead_letters()
    {
        await CreateTopicAsync("numbers", 1);
        await CreateTopicAsync("out", 1);
        await CreateTopicAsync("dead", 1);
        await Client.SendAsync(UniqueName("numbers"), "a", 1L);
        await Client.SendAsync(UniqueName("numbers"), "b", "no number");
        await Client.SendAsync(UniqueName("numbers"), "c", 3L);
        var builder = new StreamsBuilder();
        builder.Stream<string, long>(UniqueName("numbers")).To(UniqueName("out"));
        await using (var app = builder.Start(Client, UniqueName("strict")))
        {
            var failure = await Assert.ThrowsAsync<StreamsException>(() => app.Completion.WaitAsync(_deadline));
            Assert.Contains("offset 1 cannot be read", failure.Message, StringComparison.Ordinal);
        }

        await using var tolerant = builder.Start(
            Client,
            UniqueName("patient"),
            new StreamsOptions { OnUnreadable = _ => ErrorResponse.Continue, DeadLetterTopic = UniqueName("dead") });
        var dead = Assert.Single(await ReadAsync<string, string>("dead", 1));
        Assert.Equal(("b", "no number"), (dead.Key, dead.Value));
        await tolerant.WhenAsync(
            () => tolerant.Dropped.GetValueOrDefault("it cannot be read") == 1, "the record is counted");
        await using var results = Client.CreateConsumer<string, long>([UniqueName("out")], null);
        Assert.Equal("c", (await results.FirstAsync(record => record.Value == 3, _deadline)).Key);
    }

    [Fact]
    public async Task Updates_are_coalesced_until_commit_and_state_spills_to_disk()
    {
        await CreateTopicAsync("words", 1);
        await CreateTopicAsync("counts", 1);
        for (var round = 0; round < 3; round++)
        {
            await SendWordsAsync(2000);
        }

        var folder = Directory.CreateTempSubdirectory("milena-state-").FullName;
        var options = new StreamsOptions
        {
            EmitsEagerly = false,
            CommitInterval = TimeSpan.FromSeconds(2),
            Disk = new Disk.RocksDisk(folder),
            StateMemoryBytes = 100_000
        };
        await using (var app = CountWords().Start(Client, UniqueName("count"), options))
        {
            var last = new Dictionary<string, long>();
            var reported = 0;
            await using var consumer = Client.CreateConsumer<string, long>([UniqueName("counts")], null);
            while (last.Count < 2000 || last.Values.Any(count => count < 3))
            {
                var record = await consumer.NextAsync(_deadline);
                last[record.Key!] = record.Value;
                reported++;
            }

            // Without coalescing, there would be 6000 updates.
            Assert.InRange(reported, 2000, 5999);
            Assert.NotEmpty(Directory.GetDirectories(folder));
            Assert.Equal(2000, app.KeyValueStore<string, long>("counts").All().Count(entry => entry.Value == 3));
        }

        Assert.Equal([$"{UniqueName("count")}.state"], Directory.GetDirectories(folder).Select(Path.GetFileName));
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task A_failed_write_from_a_punctuator_fails_the_application()
    {
        await CreateTopicAsync("quiet", 1);
        (await Client.Admin.CreateTopicsAsync(
        [
            new NewTopic(UniqueName("small"), 1)
            {
                Configs = new Dictionary<string, string> { ["max.message.bytes"] = "1000" },
            },
        ])).ThrowIfFailed();
        var topology = new Topology().AddSource<string, string>("source", UniqueName("quiet"))
            .AddProcessor("clock", () => new Clock(), "source")
            .AddSink<string, string>("sink", UniqueName("small"), ["clock"]);
        await using var app = topology.Start(
            Client, UniqueName("clock"), new StreamsOptions { CommitInterval = TimeSpan.FromMilliseconds(200) });
        var failure = await Assert.ThrowsAsync<ClientException>(() => app.Completion.WaitAsync(_deadline));
        Assert.Equal(Model.ErrorCode.MessageTooLarge, failure.Code);
    }

    private static long CountEntries(StreamsApplication app) =>
        app.State == StreamsState.Running ? app.KeyValueStore<string, long>("counts").Count : 0;

    private string UniqueName(string name) => $"{_id}-{name}";

    private Task CreateTopicAsync(string topic, int partitions) =>
        Client.Admin.CreateTopicAsync(UniqueName(topic), partitions);

    private StreamsBuilder CountWords()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("words"))
            .GroupByKey()
            .Count("counts")
            .ToStream()
            .To(UniqueName("counts"));
        return builder;
    }

    private async Task SendWordsAsync(int count)
    {
        for (var i = 0; i < count; i++)
        {
            await Client.PostAsync(UniqueName("words"), $"word{i}", "x", _deadline);
        }

        await Client.Producer.FlushAsync(_deadline);
    }

    private async Task<List<ConsumedRecord<TKey, TValue>>> ReadAsync<TKey, TValue>(
        string topic, int count, ISerde<TValue>? values = null)
    {
        await using var consumer = Client.CreateConsumer<TKey, TValue>([UniqueName(topic)], null, values: values);
        var records = new List<ConsumedRecord<TKey, TValue>>();
        while (records.Count < count)
        {
            records.Add(await consumer.NextAsync(_deadline));
        }

        return records;
    }
}
