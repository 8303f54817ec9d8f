using Milena.Model;

namespace Milena.Streams.Tests.Windows;

public sealed class AddedPartitionTests
{
    [Fact]
    public void A_new_partition_does_not_move_the_limit_of_a_single_task_back()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("in").To("out");
        var source = builder.Build().Nodes.OfType<SourceDefinition>().Single();
        var watermarks = new Watermarks([new TimedTopic(Number: 0, Name: "in", Sink: null, Feeds: [])]);
        var first = watermarks.Add(source, new TopicPartition("in", 0))!;
        Assert.Equal(-1L, watermarks.LimitMs);
        first.Restore(60_000);

        watermarks.Add(source, new TopicPartition("in", 1));

        Assert.Equal(60_000L, watermarks.LimitMs);
    }
}
