namespace Milena.Operations.Tests.Survival;

/// <summary>The matrix is only as strict as its ledger.</summary>
public sealed class LedgerTests
{
    [Fact]
    public void A_total_tells_how_often_each_order_was_added()
    {
        int[] ids = [3, 19, 19, 139];
        Assert.Equal(ids, Order.SplitTotal("3", ids.Sum(id => new Order(id).Amount)));
    }

    [Theory]
    [InlineData(true, 0, 1, 3)]
    [InlineData(true, 0, 1, 1, 2, 3)]
    [InlineData(false, 1, 3)]
    [InlineData(false, 0, 3)]
    [InlineData(false, 0, 0, 1, 3)]
    [InlineData(false, 0, 1, 3, 3)]
    [InlineData(false, 0, 1, 3, 4)]
    public void A_failover_excuses_only_the_orders_that_were_at_risk(bool isRight, params int[] booked)
    {
        var ledger = new Ledger(ResultKind.Stored);
        ledger.AddOrders(1);
        ledger.MarkSafe();
        ledger.AddOrders(2);
        ledger.AllowRepeats();
        ledger.AcceptLoss(survivors: [1]);
        ledger.AddOrders(1);

        Assert.Equal(isRight, ledger.FindMistakes(booked) is null);
    }
}
