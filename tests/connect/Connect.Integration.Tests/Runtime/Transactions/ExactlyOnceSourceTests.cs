using System.Text.Json;
using Milena.Client;
using Milena.Connect.Integration.Tests.Runtime.Plugins;

namespace Milena.Connect.Integration.Tests.Runtime.Transactions;

/// <summary>A worker with <c>exactly.once.source.support=enabled</c>.</summary>
public sealed class ExactWorker : ConnectInTest
{
    protected override IReadOnlyDictionary<string, string?> MoreSettings { get; } = new Dictionary<string, string?>
    {
        ["exactly.once.source.support"] = "enabled"
    };
}

[Trait("Set", "Full")]
public sealed class ExactlyOnceSourceTests(ExactWorker connect) : IClassFixture<ExactWorker>
{
    private const string Counting = "CountingSource";

    [Theory]
    [InlineData("poll")]
    [InlineData("interval")]
    public async Task Records_and_offsets_are_committed_together(string boundary)
    {
        var name = $"by-{boundary}";
        await connect.CreateAsync(
            name,
            ("connector.class", Counting),
            ("topic", name),
            ("count", "20"),
            ("transaction.boundary", boundary),
            ("transaction.boundary.interval.ms", "100"));
        Assert.Equal(Numbers(1, 20), await ReadAsync(name, 20));
        await connect.WhenCommittedAsync(name, 20);
        await CountingSource.WhenStoredAsync($"{name}-0", 20);
        Assert.Equal(20, CountingSource.Arrived[$"{name}-0"]);
    }

    [Fact]
    public async Task A_connector_can_define_its_transaction_boundaries_and_abort_transactions()
    {
        await connect.CreateAsync(
            "fives",
            ("connector.class", "FivesSource"),
            ("topic", "fives"),
            ("count", "18"),
            ("transaction.boundary", "connector"),
            ("exactly.once.support", "required"));
        Assert.Equal([.. Numbers(1, 5), .. Numbers(11, 15)], await ReadAsync("fives", 10));
        Assert.Equal(15, ConnectInTest.OffsetOf(await connect.WhenCommittedAsync("fives", 15)));

        // Reconfiguring restarts the task. Its open transaction (16 to 18) is aborted, and those numbers are read
        // again.
        await connect.DoAsync(
            "PUT",
            "/connectors/fives/config",
            """{"connector.class":"FivesSource","topic":"fives","count":"20","transaction.boundary":"connector"}""");
        Assert.Equal([.. Numbers(1, 5), .. Numbers(11, 20)], await ReadAsync("fives", 15));
    }

    [Fact]
    public async Task A_connector_can_use_a_dedicated_offsets_topic()
    {
        await connect.CreateAsync("alone", ("connector.class", Counting), ("topic", "alone"), ("count", "5"));
        await ReadAsync("alone", 5);
        await connect.DoAsync(
            "PUT",
            "/connectors/alone/config",
            """{"connector.class":"CountingSource","topic":"alone","count":"9","offsets.storage.topic":"alone-offsets"}""");

        // The dedicated topic is empty at first, so the task resumes from the workers' shared offsets topic.
        Assert.Equal(Numbers(1, 9), await ReadAsync("alone", 9));
        await connect.WhenCommittedAsync("alone", 9);
        Assert.Equal(
            "compact",
            (await connect.Client.Admin.DescribeConfigsAsync(
                ConfigResource.Topic("alone-offsets")))["cleanup.policy"].Value);

        await connect.DoAsync("PUT", "/connectors/alone/stop");
        await connect.WhenStateAsync("alone", "STOPPED", tasks: 0);
        await connect.DoAsync("DELETE", "/connectors/alone/offsets");
        Assert.Equal(
            0, (await connect.DoAsync("GET", "/connectors/alone/offsets")).GetProperty("offsets").GetArrayLength());
    }

    [Fact]
    public async Task A_connector_keeps_its_position_when_it_stops_using_a_dedicated_offsets_topic()
    {
        await connect.CreateAsync(
            "back",
            ("connector.class", Counting),
            ("topic", "back"),
            ("count", "5"),
            ("offsets.storage.topic", "back-offsets"));
        await ReadAsync("back", 5);
        await connect.DoAsync(
            "PUT", "/connectors/back/config", """{"connector.class":"CountingSource","topic":"back","count":"9"}""");

        Assert.Equal(Numbers(1, 9), await ReadAsync("back", 9));
    }

    [Fact]
    public async Task Tasks_of_an_earlier_configuration_are_fenced()
    {
        await connect.CreateAsync(
            "split", ("connector.class", Counting), ("topic", "split"), ("count", "5"), ("tasks.max", "2"));
        await ReadAsync("split", 10);
        // Wait for each task's final, offset-only transaction. If the zombie fenced a task during that transaction,
        // the task would restart and take back its transactional id.
        await CountingSource.WhenStoredAsync("split-0", 5);
        await CountingSource.WhenStoredAsync("split-1", 5);

        // Simulate a task that still runs on a worker that the other workers consider dead.
        await using var zombie = connect.Client.CreateProducer(
            new ProducerOptions { TransactionalId = "connect-cluster-split-1" });
        await using var transaction = await zombie.BeginTransactionAsync();
        await zombie.SendAsync("split", null, "0"u8.ToArray());
        await connect.DoAsync(
            "PUT",
            "/connectors/split/config",
            """{"connector.class":"CountingSource","topic":"split","count":"6","tasks.max":"1"}""");
        await ReadAsync("split", 11);

        await Assert.ThrowsAsync<ClientException>(() => transaction.CommitAsync());
        Assert.Equal(204, (int)(await connect.SendAsync("PUT", "/connectors/split/fence")).Status);
        Assert.Equal(404, (int)(await connect.SendAsync("PUT", "/connectors/nobody/fence")).Status);
    }

    [Theory]
    [InlineData("exactly.once.support", "required", "does not say whether it can deliver exactly once")]
    [InlineData(
        "exactly.once.support",
        "maybe",
        "The value 'maybe' is not valid for exactly.once.support: Write one of REQUIRED, REQUESTED")]
    [InlineData("transaction.boundary", "connector", "cannot end transactions itself")]
    [InlineData(
        "transaction.boundary",
        "",
        "The value '' is not valid for transaction.boundary: Write one of INTERVAL, POLL, CONNECTOR")]
    [InlineData(
        "transaction.boundary.interval.ms",
        "-1",
        "'-1' is not valid for transaction.boundary.interval.ms: Write a number of at least 0")]
    [InlineData("offsets.storage.topic", " ", "not valid for offsets.storage.topic: It cannot be empty")]
    public async Task Invalid_or_unsupported_exactly_once_settings_fail_validation(
        string name, string value, string problem)
    {
        var validation = await connect.DoAsync(
            "PUT", "/connector-plugins/CountingSource/config/validate",
            JsonSerializer.Serialize(
                new Dictionary<string, string>
                {
                    ["name"] = "checked",
                    ["connector.class"] = Counting,
                    ["topic"] = "checked",
                    [name] = value,
                }));
        var errors = validation.GetProperty("configs").EnumerateArray().Select(element => element.GetProperty("value"))
            .Single(element => element.GetProperty("name").GetString() == name).GetProperty("errors");
        Assert.Contains(problem, Assert.Single(errors.EnumerateArray()).GetString(), StringComparison.Ordinal);
        Assert.Equal(1, validation.GetProperty("error_count").GetInt32());
    }

    private static IEnumerable<string?> Numbers(int first, int last) =>
        Enumerable.Range(first, last - first + 1).Select(number => $"{number}");

    private async Task<IEnumerable<string?>> ReadAsync(string topic, int count) =>
        (await connect.ReadAsync(topic, count, readCommitted: true)).Select(record => record.Value);
}
