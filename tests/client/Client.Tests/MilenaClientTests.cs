using Milena.Model;
using Milena.Support;

namespace Milena.Client.Tests;

[Trait("Set", "Full")]
public sealed class MilenaClientTests(NodeFixture node) : IClassFixture<NodeFixture>, IAsyncLifetime
{
    private readonly MilenaClient _client = MilenaClient.Connect(node.Address);
    private readonly CancellationToken _deadline = Wait.Token();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _client.DisposeAsync();

    [Fact]
    public async Task A_record_that_was_sent_is_read_by_a_group()
    {
        var position = await _client.SendAsync("orders", "alice", "2 apples");
        Assert.Equal(new RecordPosition("orders", 0, 0), position);
        await foreach (var record in _client.ConsumeAsync<string, string>("orders", group: "billing", _deadline))
        {
            Assert.Equal(("alice", "2 apples", 0L), (record.Key, record.Value, record.Offset));
            break;
        }
    }

    [Fact]
    public async Task Pipelined_records_keep_their_order()
    {
        const int count = 20_000;
        var sent = Enumerable.Range(0, count)
            .Select(number => _client.SendAsync("numbers", "key", number).AsTask())
            .ToList();
        var positions = await Task.WhenAll(sent);
        Assert.Equal(
            Enumerable.Range(0, count).Select(number => (long)number), positions.Select(position => position.Offset));
        await using var consumer = _client.CreateConsumer<string, int>(["numbers"], group: null);
        for (var number = 0; number < count; number++)
        {
            Assert.Equal(number, (await consumer.NextAsync(_deadline)).Value);
        }
    }

    [Fact]
    public async Task A_group_resumes_at_its_committed_offset()
    {
        for (var number = 0; number < 10; number++)
        {
            await _client.SendAsync("steps", "key", number);
        }

        for (var number = 0; number < 10; number += 5)
        {
            await using var consumer = _client.CreateConsumer<string, int>(["steps"], "walkers");
            for (var i = 0; i < 5; i++)
            {
                Assert.Equal(number + i, (await consumer.NextAsync(_deadline)).Value);
            }

            await consumer.CommitAsync(_deadline);
        }
    }

    [Fact]
    public async Task A_rejected_record_fails_with_its_error_code_and_the_next_record_is_written()
    {
        var tooLarge = await Assert.ThrowsAsync<ClientException>(
            async () => await _client.SendAsync("orders-2", "key", new byte[2_000_000]));
        Assert.Equal((ErrorCode.MessageTooLarge, false), (tooLarge.Code, tooLarge.IsRetriable));
        var invalidTopic = await Assert.ThrowsAsync<ClientException>(
            async () => await _client.SendAsync("no such topic!", "key", "value"));
        Assert.Equal(ErrorCode.InvalidTopicException, invalidTopic.Code);
        Assert.Equal(0, (await _client.SendAsync("orders-2", "key", "value")).Offset);
    }

    [Fact]
    public async Task A_deleted_topic_is_recreated_by_the_next_send_but_not_by_metadata_refreshes()
    {
        await _client.SendAsync("gone", "key", 1);
        await using var consumer = _client.CreateConsumer<string, int>(["gone"], group: null);
        Assert.Equal(1, (await consumer.NextAsync(_deadline)).Value);
        await _client.Admin.DeleteTopicAsync("gone", _deadline);

        // The consumer keeps requesting metadata for the deleted topic. A send to a new topic also makes the client
        // request all topics that it cannot find. Neither request may auto-create the deleted topic.
        for (var number = 0; number < 10; number++)
        {
            await _client.SendAsync($"other-{number}", "key", number);
            Assert.DoesNotContain(
                await _client.Admin.ListTopicsAsync(cancellation: _deadline), topic => topic.Name == "gone");
        }

        Assert.Equal(0, (await _client.SendAsync("gone", "key", 2)).Offset);
    }

    [Fact]
    public async Task A_commit_skips_a_deleted_topic_without_recreating_it()
    {
        await _client.SendAsync("read-and-gone", "key", 1);
        await _client.SendAsync("read-and-there", "key", 1);
        await using var consumer = _client.CreateConsumer<string, int>(
            ["read-and-gone", "read-and-there"], "reader", new ConsumerOptions { AutoCommitInterval = TimeSpan.Zero });
        await consumer.NextAsync(_deadline);
        await consumer.NextAsync(_deadline);
        await _client.Admin.DeleteTopicAsync("read-and-gone", _deadline);
        // A send to a new topic triggers a metadata refresh, from which the client learns about the deletion.
        await _client.SendAsync("read-another", "key", 1);
        await consumer.CommitAsync(
            new Dictionary<TopicPartition, CommittedOffset>
            {
                [new("read-and-gone", 0)] = new(1),
                [new("read-and-there", 0)] = new(1),
            },
            _deadline);
        Assert.Equal(
            [new TopicPartition("read-and-there", 0)],
            (await _client.Admin.ListGroupOffsetsAsync("reader", _deadline)).Keys);
        Assert.DoesNotContain(
            await _client.Admin.ListTopicsAsync(cancellation: _deadline), topic => topic.Name == "read-and-gone");
    }
}
