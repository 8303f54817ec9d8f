using Milena.Faults.Checking;
using Milena.Faults.Transactions;

namespace Milena.Faults.Tests;

/// <summary>What the checker must notice of transactions that copy records.</summary>
public sealed class TransactionLedgerTests
{
    private readonly TransactionLedger _ledger = new(() => TimeSpan.FromSeconds(1));
    private readonly List<FoundCopy> _copies = [];

    [Fact]
    public void Complete_transactions_are_valid_even_with_an_unknown_outcome()
    {
        Copy(isCommitted: true, (0, 0), (0, 1), (1, 0));
        Copy(isCommitted: null, (0, 2), (1, 1));
        _ledger.End(_ledger.Begin(), isCommitted: false);
        Assert.Empty(Check(3, 2));
        Assert.Equal((1, 1), (_ledger.Committed, _ledger.Aborted));
    }

    [Fact]
    public void A_record_of_an_aborted_transaction_is_noticed()
    {
        Copy(isCommitted: false, (0, 0));
        Assert.Equal([ViolationKind.AbortedRead], Check(1));
    }

    [Fact]
    public void A_partial_transaction_is_reported_as_torn()
    {
        Copy(isCommitted: true, (0, 0), (0, 1));
        _copies.RemoveAt(1);
        Assert.Equal([ViolationKind.Torn], Check(1));
    }

    [Fact]
    public void A_transaction_without_its_offsets_is_noticed()
    {
        Copy(isCommitted: true, (0, 0), (0, 1));
        Assert.Equal([ViolationKind.Torn], Check(0));
    }

    [Fact]
    public void Offsets_without_their_records_are_noticed()
    {
        Copy(isCommitted: true, (0, 0), (0, 2));
        Assert.Equal([ViolationKind.Lost, ViolationKind.Lost], Check(3, 4));
    }

    [Fact]
    public void A_committed_transaction_without_any_record_is_noticed()
    {
        Copy(isCommitted: true, (0, 0));
        _ledger.End(_ledger.Begin(), isCommitted: true);
        Assert.Equal([ViolationKind.Lost], Check(1));
    }

    [Fact]
    public void A_record_that_two_transactions_have_copied_is_noticed()
    {
        Copy(isCommitted: true, (0, 0), (0, 1));
        Copy(isCommitted: true, (0, 1), (0, 2));
        Assert.Equal([ViolationKind.Duplicated], Check(3));
    }

    [Fact]
    public void Copies_in_another_order_are_noticed()
    {
        Copy(isCommitted: true, (0, 1), (0, 0));
        Assert.Equal([ViolationKind.Reordered], Check(2));
    }

    [Fact]
    public void A_copied_record_round_trips_through_bytes()
    {
        var record = new CopiedRecord(1L << 40, 7, 3, 1L << 50);
        Assert.Equal(record, CopiedRecord.From(record.ToBytes()));
        Assert.Throws<InvalidDataException>(() => CopiedRecord.From([1, 2, 3]));
    }

    /// <summary>A transaction whose copies all go to one partition.</summary>
    /// <param name="isCommitted">Null: its client got no response.</param>
    private void Copy(bool? isCommitted, params (int Partition, long Offset)[] sources)
    {
        var transaction = _ledger.Begin();
        _copies.AddRange(
            sources.Select(
                (source, index) =>
                    new FoundCopy(
                        0,
                        _copies.Count + index,
                        new CopiedRecord(transaction, sources.Length, source.Partition, source.Offset))));
        if (isCommitted is { } end)
        {
            _ledger.End(transaction, end);
        }
    }

    private IEnumerable<ViolationKind> Check(params long[] offsets) =>
        _ledger.Check("the reader", _copies, offsets).Select(violation => violation.Kind);
}
