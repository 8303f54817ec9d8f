using Microsoft.Extensions.Time.Testing;
using Milena.Operations.Groups;
using Milena.Operations.Sql;

namespace Milena.Operations.Tests.Sql;

public sealed class QueryRatesTests
{
    [Fact]
    public void Counts_only_progress_in_the_inputs_within_the_last_minute()
    {
        var time = new FakeTimeProvider();
        var rates = new QueryRates(time);
        var catalog = new SqlCatalog(
            [new("IN", false, "in", "", "", false, [], "")], [new("Q", "", "RUNNING", ["IN"], ["OUT"], "g", null)]);
        PartitionLag[] later =
            [new(new("in", 0), 1_100, null), new(new("in", 1), 9_000, null), new(new("g-repartition", 0), 100, null)];

        Assert.Empty(AdvanceAndUpdate(0, [new(new("in", 0), 1_000, null), new(new("g-repartition", 0), 0, null)]));

        // Partition 0 advances by 100 records in 10 seconds. The new partition and the repartition topic do not count.
        Assert.Equal(10, AdvanceAndUpdate(10, later)["Q"]);
        Assert.Equal(0, AdvanceAndUpdate(55, later)["Q"]);
        Assert.Empty(AdvanceAndUpdate(5, []));

        IReadOnlyDictionary<string, double> AdvanceAndUpdate(int seconds, PartitionLag[] partitions)
        {
            time.Advance(TimeSpan.FromSeconds(seconds));
            return rates.Update(catalog, new Dictionary<string, GroupLag> { ["g"] = new("g", partitions) });
        }
    }
}
