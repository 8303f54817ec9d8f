using Milena.Model;

namespace Milena.Foundation.Tests.Model;

public sealed class RestoredBatchTests
{
    private static readonly BatchRules RestoreRules = new() { NowMs = 0, KeepsOffsets = true };

    [Fact]
    public void Offset_gaps_are_allowed_only_with_KeepsOffsets()
    {
        var validation = BatchValidator.Validate(CreateBatchWithGaps(), RestoreRules);
        Assert.Equal(
            (ErrorCode.None, 2, 5), (validation.Error, validation.RecordCount, validation.OffsetDeltaOfMaxTimestamp));
        Assert.Equal(
            ErrorCode.InvalidRecord,
            BatchValidator.Validate(CreateBatchWithGaps(), RestoreRules with { KeepsOffsets = false }).Error);
    }

    [Theory]
    [InlineData(4, 2, 0)]
    [InlineData(int.MaxValue, 2, 0)]
    [InlineData(5, 3, 0)]
    [InlineData(5, 0, 0)]
    [InlineData(5, -1, 0)]
    [InlineData(5, 2, RecordBatchHeader.TransactionalBit)]
    [InlineData(5, 2, RecordBatchHeader.ControlBit)]
    public void A_header_that_does_not_fit_the_records_or_belongs_to_a_transaction_is_rejected(
        int lastOffsetDelta, int records, int attributes)
    {
        var batch = CreateBatchWithGaps();
        Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(batch, out var header));
        (header with { LastOffsetDelta = lastOffsetDelta, RecordCount = records, Attributes = (short)attributes })
            .Write(batch);
        RecordBatchHeader.SetCrc(batch);
        Assert.False(BatchValidator.Validate(batch, RestoreRules).IsValid);
    }

    /// <summary>Records at the offsets 2 and 5.</summary>
    private static byte[] CreateBatchWithGaps()
    {
        using var builder = new RecordBatchBuilder();
        return builder.Skip(2).Add(1, [1], [1]).Skip(2).Add(2, [2], [2]).Build();
    }
}
