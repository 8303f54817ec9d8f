using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Producing;

/// <summary>A record that is sent while a transaction ends is either part of that transaction or not written.</summary>
public sealed class TransactionEndTests
{
    private readonly CancellationToken _deadline = Wait.Token();
    private readonly ModelBrokers _brokers = new(partitions: 2);
    private long _lastProducerId;

    /// <summary>Called when an EndTxn request arrives, before the fake coordinator responds.</summary>
    private Action _onEndTxn = () => { };

    public TransactionEndTests() => _brokers.OnNonProduceRequest = Respond;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_record_sent_during_EndTxn_fails_instead_of_joining_the_next_transaction(bool commit)
    {
        await using var client = Connect();
        await using var producer = client.CreateProducer(
            new ProducerOptions { TransactionalId = "id", Linger = TimeSpan.FromMinutes(1) });
        var late = Task.CompletedTask;
        await using (var transaction = await producer.BeginTransactionAsync(_deadline))
        {
            await PostAsync(producer, 1);
            await producer.FlushAsync(_deadline);
            _onEndTxn = () => late = SendLateAsync();
            await (commit ? transaction.CommitAsync(_deadline) : transaction.AbortAsync(_deadline));
        }

        _onEndTxn = () => { };
        await late.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await using var next = await producer.BeginTransactionAsync(_deadline);
        await PostAsync(producer, 3);
        await next.CommitAsync(_deadline);
        Assert.Equal([1, 3], _brokers.GetWrittenValues(0));
        Assert.True(late.IsFaulted);

        async Task SendLateAsync() => await PostAsync(producer, 2);
    }

    [Fact]
    public async Task A_commit_fails_if_an_unawaited_record_of_the_transaction_fails()
    {
        // Time passes only while the client looks for the topic that is missing.
        var time = new SteppedClock();
        _brokers.OnNonProduceRequest = request =>
        {
            if (request is MetadataRequest { Topics: { } topics } && topics.Exists(topic => topic.Name == "none"))
            {
                time.Advance(TimeSpan.FromSeconds(30));
            }

            return Respond(request);
        };
        await using var client = Connect(time);
        await using var producer = client.CreateProducer(new ProducerOptions { TransactionalId = "id" });
        var transaction = await producer.BeginTransactionAsync(_deadline);
        // The good record comes first: once the other has failed, the transaction takes no more.
        await PostAsync(producer, 1);
        var rejected = PostAsync(producer, 2, topic: "none");
        Assert.Equal(
            ErrorCode.TransactionAbortable,
            (await Assert.ThrowsAsync<ClientException>(() => transaction.CommitAsync(_deadline))).Code);
        await Assert.ThrowsAsync<ClientException>(() => rejected);
        await transaction.AbortAsync(_deadline);
        await using var next = await producer.BeginTransactionAsync(_deadline);
        await next.CommitAsync(_deadline);
    }

    /// <remarks>The delivery timeout exceeds the test timeout, so only the abort can fail the records.</remarks>
    [Fact]
    public async Task An_abort_fails_records_that_are_waiting_for_buffer_space()
    {
        await using var client = Connect();
        await using var producer = client.CreateProducer(
            new ProducerOptions
            {
                TransactionalId = "id",
                Linger = TimeSpan.FromHours(1),
                BufferBytes = 1,
                DeliveryTimeout = TimeSpan.FromHours(1),
            });
        var transaction = await producer.BeginTransactionAsync(_deadline);
        // The first record loads the topic's metadata and fills the buffer.
        await PostAsync(producer, 1);
        Task[] waiting = [PostAsync(producer, 2), PostAsync(producer, 3)];
        await transaction.AbortAsync(_deadline);
        foreach (var record in waiting)
        {
            Assert.Equal(
                ErrorCode.TransactionAbortable, (await Assert.ThrowsAsync<ClientException>(() => record)).Code);
        }

        Assert.Empty(_brokers.GetWrittenValues(0));
    }

    /// <remarks>
    /// Otherwise the coordinator would treat the two transactions as one, and commit the abandoned records.
    /// </remarks>
    [Fact]
    public async Task A_transaction_whose_abort_failed_is_ended_before_the_next_one_begins()
    {
        await using var client = Connect();
        await using var producer = client.CreateProducer(new ProducerOptions { TransactionalId = "id" });
        await using (await producer.BeginTransactionAsync(_deadline))
        {
            await PostAsync(producer, 1);
            await producer.FlushAsync(_deadline);
            var failure = new EndTxnResponse { ErrorCode = ErrorCode.UnknownServerError };
            _brokers.OnNonProduceRequest = request => request is EndTxnRequest ? failure : Respond(request);
        }

        var abandonedId = _lastProducerId;
        var requests = new Recorded<IRequestMessage>();
        _brokers.OnNonProduceRequest = request =>
        {
            requests.Add(request);
            return Respond(request);
        };
        await using var next = await producer.BeginTransactionAsync(_deadline);

        // InitProducerId aborts the producer's open transaction.
        Assert.Equal(abandonedId, Assert.Single(requests.OfType<InitProducerIdRequest>()).ProducerId);
        await PostAsync(producer, 2);
        await next.CommitAsync(_deadline);
        Assert.NotEqual(abandonedId, Assert.Single(requests.OfType<EndTxnRequest>()).ProducerId);
    }

    private IResponseMessage? Respond(IRequestMessage request)
    {
        switch (request)
        {
            case ApiVersionsRequest:
                return new ApiVersionsResponse
                {
                    FinalizedFeatures =
                    [
                        new() { Name = "transaction.version", MaxVersionLevel = 2, MinVersionLevel = 2 },
                    ]
                };
            case FindCoordinatorRequest:
                return new FindCoordinatorResponse
                {
                    Coordinators = [new() { Key = "id", NodeId = 1, Host = "one", Port = 1 }],
                };
            case InitProducerIdRequest:
                return new InitProducerIdResponse { ProducerId = ++_lastProducerId };
            case EndTxnRequest:
                _onEndTxn();
                return new EndTxnResponse { ProducerId = ++_lastProducerId };
            default:
                return null;
        }
    }

    private MilenaClient Connect(TimeProvider? time = null) => MilenaClient.Connect(
        _brokers,
        "model:1",
        new ClientOptions { RetryBackoff = TimeSpan.FromMilliseconds(1), Time = time ?? TimeProvider.System });

    private Task PostAsync(Producer producer, int number, string topic = ModelBrokers.Topic) =>
        producer.PostAsync(
            topic, null, number, Serdes.For<string>(), Serdes.For<int>(), partition: 0,
            cancellation: _deadline).AsTask();
}
