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
        _producer.InitProducerId();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(LastEpoch - 1)]
    [InlineData(LastEpoch)]
    public void A_producer_can_continue_after_bumping_its_epoch_with_an_open_transaction(short epoch)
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
    public void A_producer_can_end_a_transaction_before_the_markers_of_the_previous_one_are_written(short epoch)
    {
        AdvanceToEpoch(epoch);
        Assert.True(_producer.Write("orders", 0));
        _coordinator.DeliversMarkersImmediately = false;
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
    public void A_producer_is_not_fenced_when_the_coordinator_crashes_during_its_epoch_bump(
        bool bumps, bool leavesOpen, short epoch)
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
    public void A_replaced_producer_stays_fenced_after_a_coordinator_failover(bool bumps, short epoch)
    {
        var producer = bumps ? _producer : new SimulatedProducer(_coordinator, "payer of the first version", bumps);
        Initiate(producer, bumps, epoch);
        producer.BumpEpoch();
        Assert.True(producer.Write("orders", 0));
        new SimulatedProducer(_coordinator, bumps ? "payer" : "payer of the first version", bumps).InitProducerId();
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
            producer.InitProducerId();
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
