using Milena.Operations.Records;

namespace Milena.Operations.Tests.Records;

public sealed class TopicStatisticsTests
{
    [Fact]
    public void Statistics_report_sizes_keys_formats_and_partitions()
    {
        var statistics = TopicStatistics.Of(
            [Record(0, "a", 10), Record(0, "b", 30), Record(1, "a", 20), Record(1, null, null)], isAll: true);
        Assert.Equal(
            (4, 1, 1, 2), (statistics.Records, statistics.WithoutKey, statistics.Tombstones, statistics.DistinctKeys));
        Assert.Equal(new SizeStatistics(20, 20, 30), statistics.Values);
        Assert.Equal([new("a", 2)], statistics.FrequentKeys);
        Assert.Equal([new("Text", 3)], statistics.Formats);
        Assert.Equal([new(0, 2), new(1, 2)], statistics.Partitions);
        Assert.Equal(new SizeStatistics(0, 0, 0), TopicStatistics.Of([], isAll: true).Keys);
    }

    private static ShownRecord Record(int partition, string? key, int? size)
    {
        var keyPart = key is null ? null : new ShownPart(PartFormat.Text, key, key.Length);
        var valuePart = size is { } bytes ? new ShownPart(PartFormat.Text, "", bytes) : null;
        return new("orders", partition, 0, DateTimeOffset.UnixEpoch, keyPart, valuePart, [], 0);
    }
}
