using Milena.Client;
using Milena.Commands;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class TransactionCommandTests(TransactionCommandTests.TrustingBroker milena)
    : CommandTest(milena), IClassFixture<TransactionCommandTests.TrustingBroker>
{
    [Fact]
    public async Task A_transaction_that_no_coordinator_knows_is_found_and_aborted()
    {
        const long producer = 4711;
        var topic = NewName("stuck");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        using (var wire = new WireClient("127.0.0.1", int.Parse(Server.Split(':')[1])))
        {
            wire.AwaitLeaders(topic);
            // Use a Produce version from before KIP-890, so that the broker does not involve the coordinator.
            const short version = 11;
            var response = Assert.IsType<ProduceResponse>(wire.Ask(ApiKey.Produce, version, new ProduceRequest
            {
                TransactionalId = "gone",
                Acks = -1,
                TimeoutMs = 30_000,
                TopicData =
                [
                    new()
                    {
                        Name = topic,
                        PartitionData =
                        [
                            new()
                            {
                                Index = 0,
                                Records = new Protocol.Records(Batches.Idempotent(producer, 0, 0, transactional: true)),
                            },
                        ]
                    }
                ],
            }));
            Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode);
        }

        var found = await RunAsync("transaction", "hanging", topic, "--older-than", "0s");
        Assert.Equal(ExitCodes.Failure, found.ExitCode);
        Assert.Matches($"(?m)^{topic} +0 +{producer} ", found.Output);

        (await RunAsync("transaction", "abort", $"{topic}:0", "--producer", $"{producer}", "--yes")).Succeeded();
        Assert.Equal(
            "No transaction hangs.\n",
            (await RunAsync("transaction", "hanging", topic, "--older-than", "0s")).Succeeded());
    }

    [Fact]
    public async Task An_open_transaction_is_seen_and_ended()
    {
        var topic = NewName("paid");
        var id = NewName("shop");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        await using var producer = Client.CreateProducer(
            new ProducerOptions { TransactionalId = id, TransactionTimeout = TimeSpan.FromMinutes(10) });
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, "key"u8.ToArray(), "value"u8.ToArray());
        Assert.Matches(
            $"(?m)^{id} +[0-9]+ +Ongoing$", (await RunAsync("transaction", "list", "--state", "Ongoing")).Succeeded());
        Assert.Matches($"(?m)^partitions +{topic}:0$", (await RunAsync("transaction", "describe", id)).Succeeded());
        Assert.Matches(
            $"(?m)^{topic} +0 +[0-9]+ .* 0$", (await RunAsync("transaction", "producers", topic)).Succeeded());
        Assert.Equal(
            "No transaction hangs.\n",
            (await RunAsync("transaction", "hanging", topic, "--older-than", "0s")).Succeeded());

        (await RunAsync("transaction", "end", id, "--yes")).Succeeded();
        Assert.Equal(
            "There are no such transactional producers.\n",
            (await RunAsync("transaction", "list", "--state", "Ongoing")).Succeeded());
        await Assert.ThrowsAsync<ClientException>(() => transaction.CommitAsync());
        await transaction.DisposeAsync();
    }

    [Fact]
    public async Task Ending_or_aborting_a_missing_transaction_fails()
    {
        var none = await RunAsync("transaction", "end", "none", "--yes");
        Assert.Equal((ExitCodes.Failure, ""), (none.ExitCode, none.Output));
        await Client.SendAsync("quiet", "key", "value");
        var idle = await RunAsync("transaction", "abort", "quiet:0", "--producer", "987", "--yes");
        Assert.Equal(
            (ExitCodes.Failure, "milena: Producer 987 has no open transaction in quiet:0.\n"),
            (idle.ExitCode, idle.Errors));
    }

    /// <summary>A broker without transaction verification, so that a test can create a hanging transaction.</summary>
    public sealed class TrustingBroker()
        : MilenaFixture(
            new TestBrokerOptions
            {
                Settings = new Dictionary<string, string> { ["transaction.partition.verification.enable"] = "false" },
            });
}
