using Milena.Client;

namespace Milena.Streams.Tests.Tasks;

public sealed class WindowPartitioningTests
{
    [Fact]
    public void All_windows_of_a_key_go_to_the_partition_of_the_key()
    {
        const int partitions = 12;
        var size = TimeSpan.FromSeconds(1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("in")
            .GroupByKey()
            .WindowedBy(TimeWindows.Tumbling(size))
            .Reduce((_, value) => value)
            .ToStream()
            .To("out", new TimeWindowedSerde<string>(Serdes.For<string>(), size), Serdes.For<string>());
        using var task = new TestTask(builder.Build()) { Partitions = partitions };
        task.Task.Open();
        for (var second = 0; second < 20; second++)
        {
            task.Add("in", "alice", "value", second * 1000);
        }

        task.Run();

        Assert.Equal(20, task.ChosenPartitions.Count);
        Assert.Equal([Partitioners.Murmur2("out", "alice"u8, true, partitions)], task.ChosenPartitions.Distinct());
    }
}
