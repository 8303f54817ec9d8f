using Milena.Client;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

public sealed class ApplicationWarningTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private const int KeyCount = 30;

    private readonly string _id = Guid.NewGuid().ToString("N")[..8];
    private readonly StreamsBuilder _builder = new();

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task A_foreign_key_join_warns_of_a_table_that_librdkafka_has_partitioned()
    {
        var orders = await CreateTableAsync("orders", Partitioners.Murmur2Random);
        var customers = await CreateTableAsync("customers", Partitioners.ConsistentRandom);
        orders.Join(customers, order => order, (order, customer) => order + customer);
        await using var app = _builder.Start(Client, _id);

        await app.WhenAsync(() => app.Warnings.Count > 0);

        Assert.Contains($"{_id}-customers is not", Assert.Single(app.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Topics_that_share_another_partitioner_cause_a_warning_only_at_a_lookup()
    {
        var orders = await CreateTableAsync("orders", Partitioners.ConsistentRandom);
        var payments = await CreateTableAsync("payments", Partitioners.ConsistentRandom);
        orders.Join(payments, (order, payment) => order + payment, store: "paid");
        await using var app = _builder.Start(Client, _id);
        await app.WhenAsync(() => app.KeyValueStore<string, string>("paid").All().Count() == KeyCount);
        Assert.Empty(app.Warnings);

        await app.FindHostAsync("paid", "key-1");

        Assert.Contains("lookups in the store 'paid'", Assert.Single(app.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_changelog_that_cannot_be_trimmed_is_a_warning_until_it_can()
    {
        (await Client.Admin.CreateTopicsAsync([new NewTopic(_id, 1)])).ThrowIfFailed();
        _builder.Stream<string, string>(_id).GroupByKey().WindowedBy(TimeWindows.Tumbling(TimeSpan.FromHours(1)))
            .Count("counts");
        var options = new StreamsOptions { CommitInterval = TimeSpan.Zero, PurgeInterval = TimeSpan.Zero };
        await using var app = _builder.Start(Client, _id, options);
        await app.WhenRunningAsync(Wait.Token());

        await CountWithPolicyAsync("compact", daysAgo: [6, 4]);
        await app.WhenAsync(() => app.Warnings.Count > 0);
        Assert.Contains("counts-changelog grows", Assert.Single(app.Warnings), StringComparison.Ordinal);

        await CountWithPolicyAsync("compact,delete", daysAgo: []);
        await app.WhenAsync(() => app.Warnings.Count == 0);
    }

    [Fact]
    public async Task A_time_far_in_the_future_is_a_warning_once_it_makes_a_current_record_late()
    {
        (await Client.Admin.CreateTopicsAsync([new NewTopic(_id, 1)])).ThrowIfFailed();
        var input = _builder.Stream<string, string>(
            _id, timestamps: (record, _) => record.Timestamp.AddDays(int.Parse(record.Value, provider: null)));
        input.GroupByKey().WindowedBy(TimeWindows.Tumbling(TimeSpan.FromHours(1))).Count("counts");
        await using var app = _builder.Start(Client, _id);
        await Client.SendAsync(_id, "tea", "0");
        await Client.SendAsync(_id, "tea", "-30");
        await app.WhenAsync(() => app.Dropped.Count > 0);
        Assert.Empty(app.Warnings);

        await Client.SendAsync(_id, "tea", "30");
        await Client.SendAsync(_id, "tea", "0");

        await app.WhenAsync(() => app.Warnings.Count > 0);
        Assert.Contains("a time far in the future", Assert.Single(app.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task State_that_JSON_does_not_restore_is_a_warning_and_processing_goes_on()
    {
        var orders = await CreateTableAsync("orders", Partitioners.Murmur2Random);
        orders.ToStream().GroupByKey().Aggregate(
            () => new Tally(0), (_, order, tally) => new Tally(tally.Count + 1) { Last = order }, store: "tallies");
        await using var app = _builder.Start(Client, _id);

        await app.WhenAsync(() => app.KeyValueStore<string, Tally>("tallies").All().Count() == KeyCount);

        Assert.Contains("does not restore Tally.Last", Assert.Single(app.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_key_that_loses_a_member_in_a_repartition_topic_is_a_warning()
    {
        var orders = await CreateTableAsync("orders", Partitioners.Murmur2Random);
        orders.ToStream().GroupBy((_, order) => new Tally(1) { Last = order }).Count("counts");
        await using var app = _builder.Start(Client, _id);

        await app.WhenAsync(
            () => app.KeyValueStore<Tally, long>("counts").All().Any(entry => entry.Value == KeyCount));

        Assert.Contains("does not restore Tally.Last", Assert.Single(app.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_key_that_is_only_written_to_an_output_topic_is_no_warning()
    {
        var orders = await CreateTableAsync("orders", Partitioners.Murmur2Random);
        (await Client.Admin.CreateTopicsAsync([new NewTopic($"{_id}-out", 1)])).ThrowIfFailed();
        orders.ToStream().SelectKey((_, order) => new Tally(1) { Last = order }).To($"{_id}-out");
        await using var app = _builder.Start(Client, _id, new StreamsOptions { CommitInterval = TimeSpan.Zero });

        await milena.Broker.WhenCommittedAsync(_id, KeyCount);

        Assert.Empty(app.Warnings);
    }

    [Fact]
    public async Task A_key_that_loses_a_member_in_a_store_is_a_warning()
    {
        var orders = await CreateTableAsync("orders", Partitioners.Murmur2Random);
        _builder.AddKeyValueStore<Tally, string>("seen");
        orders.ToStream().Process(() => new StoreByTally(), ["seen"]);
        await using var app = _builder.Start(Client, _id, new StreamsOptions { CommitInterval = TimeSpan.Zero });

        await milena.Broker.WhenCommittedAsync(_id, KeyCount);

        Assert.Contains("does not restore Tally.Last", Assert.Single(app.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_key_that_loses_only_what_its_equality_ignores_is_no_warning()
    {
        var orders = await CreateTableAsync("orders", Partitioners.Murmur2Random);
        orders.ToStream().GroupBy((_, order) => new Shelf(order) { CachedLength = order.Length }).Count("counts");
        await using var app = _builder.Start(Client, _id);

        await app.WhenAsync(() => app.KeyValueStore<Shelf, long>("counts").All().Count() == KeyCount);

        Assert.Empty(app.Warnings);
    }

    [Fact]
    public async Task An_action_that_gets_a_null_number_as_zero_is_a_warning()
    {
        (await Client.Admin.CreateTopicsAsync([new NewTopic(_id, 1)])).ThrowIfFailed();
        var numbers = _builder.Stream<string, long>(_id);
        numbers.ForEach((_, _) => { }, name: "export");
        numbers.Filter((_, number) => number > 0).ForEach((_, _) => { }, name: "filtered");
        numbers.Print(TextWriter.Null);
        await using var app = _builder.Start(Client, _id, new StreamsOptions { CommitInterval = TimeSpan.Zero });

        await Client.SendAsync<string, string>(_id, "tea", null);

        await milena.Broker.WhenCommittedAsync(_id, atLeast: 1);
        Assert.Contains("'export' has got a null", Assert.Single(app.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_a_step_that_makes_a_value_of_a_null_number_is_a_warning()
    {
        (await Client.Admin.CreateTopicsAsync([new NewTopic(_id, 1)])).ThrowIfFailed();
        var numbers = _builder.Stream<string, long>(_id);
        numbers.MapValues(number => number == 0 ? null : "some", name: "checked");
        numbers.Filter((_, number) => number > 0).MapValues(number => number + 1, name: "filtered");
        numbers.MapValues(number => number + 1, name: "a");
        numbers.Map((key, number) => (key, number + 1), name: "b");
        numbers.FlatMapValues(number => new[] { number }, name: "c");
        numbers.FlatMap((key, number) => new[] { (key, number) }, name: "d");
        numbers.ToTable(store: "numbers");
        await using var app = _builder.Start(Client, _id);

        await Client.SendAsync<string, string>(_id, "tea", null);
        await Client.SendAsync(_id, "milk", 1L);

        await app.WhenAsync(() => app.KeyValueStore<string, long>("numbers").All().Any());
        Assert.Equal(["a", "b", "c", "d"], app.Warnings.Select(warning => warning.Split('\'')[1]));
    }

    [Fact]
    public async Task An_asynchronous_step_that_makes_a_value_of_a_null_number_is_a_warning()
    {
        (await Client.Admin.CreateTopicsAsync([new NewTopic(_id, 1)])).ThrowIfFailed();
        _builder.Stream<string, long>(_id)
            .MapValuesAsync((number, _) => Task.FromResult(number + 1), name: "lookup")
            .ToTable(store: "numbers");
        await using var app = _builder.Start(Client, _id);

        await Client.SendAsync<string, string>(_id, "tea", null);

        await app.WhenAsync(() => app.KeyValueStore<string, long>("numbers").All().Any());
        Assert.Contains("'lookup' has made a value of a null", Assert.Single(app.Warnings), StringComparison.Ordinal);
    }

    private async Task CountWithPolicyAsync(string policy, int[] daysAgo)
    {
        await Client.Admin.AlterConfigAsync(ConfigResource.Topic($"{_id}-counts-changelog"), "cleanup.policy", policy);
        await milena.Broker.WaitForMetadataAsync();
        foreach (var days in daysAgo)
        {
            await Client.SendAsync(_id, "tea", "tea", timestamp: DateTimeOffset.UtcNow.AddDays(-days));
        }
    }

    private async Task<KTable<string, string>> CreateTableAsync(string name, Partitioner partitioner)
    {
        var topic = $"{_id}-{name}";
        (await Client.Admin.CreateTopicsAsync([new NewTopic(topic, 2)])).ThrowIfFailed();
        await using var producer = Client.CreateProducer(new ProducerOptions { Partitioner = partitioner });
        foreach (var key in Enumerable.Range(0, KeyCount).Select(number => $"key-{number}"))
        {
            await producer.PostAsync(topic, key, key, Serdes.For<string>(), Serdes.For<string>());
        }

        await producer.FlushAsync();
        return _builder.Table<string, string>(topic);
    }

    private sealed record Tally(int Count)
    {
        public string Last = "";
    }

    private sealed record Shelf(string Name)
    {
        public int CachedLength;

        public bool Equals(Shelf? other) => other?.Name == Name;

        public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);
    }

    private sealed class StoreByTally : Processor<string, string, string, string>
    {
        public override void Process(Record<string, string> record) =>
            Context.KeyValueStore<Tally, string>("seen").Put(new Tally(1) { Last = record.Value }, record.Key);
    }
}
