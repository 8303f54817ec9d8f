using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Failover;

public sealed class PartitionHistoryTests
{
    /// <summary>
    /// Offsets exceed the distance between two shifts here. A later fork may start before an earlier one.
    /// </summary>
    [Fact]
    public void A_sink_offset_leads_to_the_first_record_that_is_not_before_it()
    {
        var random = new Random(1);
        for (var round = 0; round < 200; round++)
        {
            var history = new PartitionHistory(
                Enumerable.Range(1, random.Next(5)).Select(index => new PartitionFork(random.Next(40), index * 15)));
            var seen = Enumerable.Range(0, 100).Select(offset => history.ToSinkOffset(offset)).ToList();

            Assert.Equal(seen.Distinct().Order(), seen);
            Assert.Equal(
                Enumerable.Range(0, 100).Select(stored => (long)seen.FindIndex(offset => offset >= stored)),
                Enumerable.Range(0, 100).Select(stored => history.ToLogOffset(stored)));
        }
    }
}
