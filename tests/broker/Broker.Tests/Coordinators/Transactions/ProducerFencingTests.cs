using Milena.Model;

namespace Milena.Broker.Tests.Coordinators.Transactions;

/// <summary>The latest producer of a transactional id is never fenced by mistake, and earlier ones are.</summary>
[Trait("Set", "Full")]
public sealed class ProducerFencingTests
{
    private const short LastEpoch = short.MaxValue - 1;

    private readonly TransactionHarness _coordinator = new();
    private readonly SimulatedProducer _producer;

    public ProducerFencingTests()
    {
        _producer = new SimulatedProducer(_coordinator, "payer", bumps: true);
        _producer.Initiate();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(LastEpoch - 1)]
    [InlineData(LastEpoch)]
    public void After_a_transaction_that_they_left_open(short epoch)
    {
        AdvanceToEpoch(epoch);
        Assert.True(_producer.Write("orders", 0));
        _producer.BumpEpoch();
        Assert.True(_producer.Write("orders", 0));
        Assert.Equal(ErrorCode.None, _producer.End(commit: true));
        Assert.Equal([false, true], _coordinator.Partitions.Records.Select(record => record.IsCommitted));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(LastEpoch)]
    public void With_a_transaction_that_ends_before_the_last_one_has_ended_everywhere(short epoch)
    {
        AdvanceToEpoch(epoch);
        Assert.True(_producer.Write("orders", 0));
        _coordinator.DeliversAtOnce = false;
        Assert.Equal(ErrorCode.None, _producer.End(commit: true));
        Assert.Equal(ErrorCode.None, _producer.End(commit: false));
        Assert.True(Assert.Single(_coordinator.Partitions.Records).IsCommitted);
    }

    [Theory]
    [InlineData(true, true, 0)]
    [InlineData(true, false, 0)]
    [InlineData(false, true, 0)]
    [InlineData(false, false, 0)]
    [InlineData(true, true, LastEpoch - 1)]
    [InlineData(true, false, LastEpoch - 1)]
    [InlineData(true, true, LastEpoch)]
    [InlineData(true, false, LastEpoch)]
    public void After_a_coordinator_that_died_before_it_responded(bool bumps, bool leavesOpen, short epoch)
    {
        var producer = bumps ? _producer : new SimulatedProducer(_coordinator, "payer of the first version", bumps);
        Initiate(producer, bumps, epoch);
        for (var write = 1; write <= 3; write++)
        {
            Assert.True(!leavesOpen || producer.Write("orders", 0));
            var crashAtWrite = _coordinator.Writes + write;
            _coordinator.NextCrash = () => _coordinator.Writes == crashAtWrite ? Crash.Pending : Crash.None;
            producer.BumpEpoch();
            Assert.False(producer.IsFenced);
            Assert.True(producer.Write("orders", 0));
            Assert.Equal(ErrorCode.None, producer.End(commit: true));
        }

        Assert.True(_coordinator.Crashes > 0);
        Assert.Equal(
            leavesOpen ? [false, true, false, true, false, true] : [true, true, true],
            _coordinator.Partitions.Records.Select(record => record.IsCommitted!.Value));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 0)]
    [InlineData(true, LastEpoch - 2)]
    [InlineData(true, LastEpoch - 1)]
    [InlineData(true, LastEpoch)]
    public void And_an_earlier_one_does_not_although_the_coordinator_has_moved(bool bumps, short epoch)
    {
        var producer = bumps ? _producer : new SimulatedProducer(_coordinator, "payer of the first version", bumps);
        Initiate(producer, bumps, epoch);
        producer.BumpEpoch();
        Assert.True(producer.Write("orders", 0));
        new SimulatedProducer(_coordinator, bumps ? "payer" : "payer of the first version", bumps).Initiate();
        _coordinator.FailOver();
        producer.BumpEpoch();
        Assert.True(producer.IsFenced);
    }

    private void Initiate(SimulatedProducer producer, bool usesTransactionV2, short epoch)
    {
        if (usesTransactionV2)
        {
            AdvanceToEpoch(epoch);
        }
        else
        {
            producer.Initiate();
        }
    }

    private void AdvanceToEpoch(short epoch)
    {
        while (_producer.Identity.Epoch < epoch)
        {
            _producer.End(commit: false);
        }
    }
}
