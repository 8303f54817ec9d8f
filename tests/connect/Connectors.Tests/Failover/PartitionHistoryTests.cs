using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Failover;

public sealed class PartitionHistoryTests
{
    /// <summary>
    /// Each fork adds a shift to the offsets that a sink sees. The shifts here are only 15 apart, which is less than
    /// the range of offsets, and a later fork may start before an earlier one.
    /// </summary>
    [Fact]
    public void ToLogOffset_returns_the_first_record_at_or_after_a_sink_offset()
    {
        var random = new Random(1);
        for (var round = 0; round < 200; round++)
        {
            var history = new PartitionHistory(
                Enumerable.Range(1, random.Next(5)).Select(index => new PartitionFork(random.Next(40), index * 15)));
            var sinkOffsets = Enumerable.Range(0, 100).Select(offset => history.ToSinkOffset(offset)).ToList();

            Assert.Equal(sinkOffsets.Distinct().Order(), sinkOffsets);
            Assert.Equal(
                Enumerable.Range(0, 100).Select(stored => (long)sinkOffsets.FindIndex(offset => offset >= stored)),
                Enumerable.Range(0, 100).Select(stored => history.ToLogOffset(stored)));
        }
    }
}
