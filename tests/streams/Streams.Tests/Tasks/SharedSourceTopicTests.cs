using Milena.Streams.Testing;

namespace Milena.Streams.Tests.Tasks;

public sealed class SharedSourceTopicTests
{
    [Fact]
    public void Each_stream_of_a_topic_has_all_of_its_records()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("words").To("copy");
        builder.Stream<string, string>("words").MapValues(word => word.Length).To("lengths");
        using var driver = new TopologyTestDriver(builder.Build());
        driver.Send("words", "a", "tea");
        Assert.Equal("tea", Assert.Single(driver.ReadAll<string, string>("copy")).Value);
        Assert.Equal(3, Assert.Single(driver.ReadAll<string, int>("lengths")).Value);
    }

    [Fact]
    public void A_global_table_may_have_the_topic_of_a_stream()
    {
        var builder = new StreamsBuilder();
        var all = builder.GlobalTable<string, string>("words");
        builder.Stream<string, string>("words").Join(all, (key, _) => key, (one, other) => one + other).To("both");
        using var driver = new TopologyTestDriver(builder.Build());
        driver.Send("words", "a", "tea");
        Assert.Equal("teatea", Assert.Single(driver.ReadAll<string, string>("both")).Value);
    }

    [Fact]
    public void Conflicting_sources_for_one_topic_are_rejected()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("words");
        foreach (Action other in new Action[]
        {
            () => builder.Stream<string, byte[]>("words"),
            () => builder.Stream<string, string>(["words", "more"]),
            () => builder.Stream<string, string>("words", offsetReset: Client.OffsetReset.Latest),
            () => builder.Table<string, string>("words"),
            () => builder.Build().AddSource<string, string>("by-hand", "words"),
        })
        {
            Assert.StartsWith(
                "The topic words is read twice, by KSTREAM-SOURCE-0000000000 and ",
                Assert.Throws<StreamsException>(other).Message,
                StringComparison.Ordinal);
        }
    }
}
