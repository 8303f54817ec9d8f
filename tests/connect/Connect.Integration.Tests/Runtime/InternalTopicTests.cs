using System.Collections.Concurrent;
using Milena.Client;
using Milena.Connect.Runtime;
using Milena.Support;
using Milena.Testing;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class InternalTopicTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private readonly CancellationToken _timeout = Wait.Token();
    private readonly ConcurrentQueue<string?> _applied = [];
    private readonly string _name = $"state-{Guid.NewGuid():N}";

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task Aborted_records_are_not_applied_and_do_not_block_readers()
    {
        await using var topic = await OpenAsync();
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = _name });
        await using (var transaction = await producer.BeginTransactionAsync())
        {
            await producer.SendAsync(_name, "aborted", "1", Serdes.For<string>(), Serdes.For<string>());
            // A worker that starts meanwhile does not wait for the transaction.
            await (await OpenAsync()).DisposeAsync();
            await transaction.AbortAsync();
        }

        await topic.CatchUpAsync(_timeout);

        Assert.Empty(_applied);
    }

    [Fact]
    public async Task A_write_to_a_recreated_topic_is_read_back_and_compaction_is_restored()
    {
        await using var topic = await OpenAsync();
        await topic.WriteAsync([new("a", [1]), new("b", [2])], _timeout);
        await Client.Admin.DeleteTopicAsync(_name);
        await Client.Admin.CreateTopicAsync(_name, partitions: 1);

        await topic.WriteAsync([new("c", [3])], _timeout);

        Assert.Equal(["a", "b", "c"], _applied);
        Assert.Equal(
            "compact", (await Client.Admin.DescribeConfigsAsync(ConfigResource.Topic(_name)))["cleanup.policy"].Value);
    }

    [Fact]
    public async Task Added_partitions_are_read_without_applying_a_record_twice()
    {
        await using var topic = await OpenAsync();
        await topic.WriteAsync([new("a", [1])], _timeout);
        await using var other = milena.Broker.CreateClient();
        await other.Admin.CreatePartitionsAsync(_name, 2);
        await other.SendAsync(_name, "b", "2", partition: 1);

        await topic.CatchUpAsync(_timeout);

        Assert.Equal(["a", "b"], _applied);
    }

    [Theory]
    [InlineData(null, "1")]
    [InlineData("100", "100")]
    public async Task A_config_topic_of_any_name_is_synced_unless_it_has_its_own_setting(string? own, string expected)
    {
        var configs = new Dictionary<string, string> { ["cleanup.policy"] = "compact" };
        if (own is not null)
        {
            configs["flush.messages"] = own;
        }

        await Client.Admin.CreateTopicAsync(_name, partitions: 1, configs: configs);
        var options = new ConnectOptions { ConfigTopic = _name };
        await using var store = new ConnectStore(Client, options, new CapturedLogs());

        await store.WriteConfigsAsync([], _timeout);

        var described = await Client.Admin.DescribeConfigsAsync(ConfigResource.Topic(_name));
        Assert.Equal(expected, described["flush.messages"].Value);
    }

    private async Task<CompactedTopic> OpenAsync()
    {
        var topic =
            new CompactedTopic(Client, _name, 1, record => _applied.Enqueue(record.Key), null, new CapturedLogs());
        await topic.OpenAsync(_timeout);
        return topic;
    }
}
