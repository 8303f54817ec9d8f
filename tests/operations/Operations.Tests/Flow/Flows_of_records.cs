using Milena.Client;
using Milena.Client.Sql;
using Milena.Model;
using Milena.Operations.Clusters;
using Milena.Operations.Flow;
using Milena.Operations.Groups;
using Milena.Operations.Sql;

namespace Milena.Operations.Tests.Flow;

public sealed class Flows_of_records
{
    private static readonly FlowMap Shop = new FlowSurvey(
        [],
        new Dictionary<string, GroupLag> { ["billing"] = Lag("billing", "orders", 7), ["connect-archive"] = Lag("connect-archive", "RED", 2), ["q-group"] = Lag("q-group", "widgets", 0) },
        [new("billing", "Stable", "classic", "consumer"), new("connect-archive", "Stable", "classic", "consumer"), new("q-group", "Stable", "classic", "consumer"), new("idle", "Empty", "classic", "consumer")],
        [new("factory", IsSink: false, "RUNNING", ["widgets"]), new("shop", IsSink: false, "RUNNING", ["orders"]), new("archive", IsSink: true, "FAILED", ["RED"])],
        new SqlCatalog(
            [Source("REDS", "RED"), Source("WIDGETS", "widgets")],
            [new CatalogQuery("CSAS_1", "", "RUNNING", ["WIDGETS"], ["REDS"], "q-group", null)])).ToMap();

    [Fact]
    public void Lead_from_connectors_through_topics_and_queries_to_their_readers()
    {
        Assert.Equal(
            ["connector:factory>topic:widgets", "connector:shop>topic:orders", "query:CSAS_1>topic:RED", "topic:RED>connector:archive", "topic:orders>group:billing", "topic:widgets>query:CSAS_1"],
            Shop.Lines.Select(line => $"{line.From}>{line.To}").Order(StringComparer.Ordinal));
        Assert.Equal(7, Shop.Boxes.Single(box => box.Id == "group:billing").Lag);
        Assert.Equal((true, 2L), (Shop.Boxes.Single(box => box.HasFailed).HasFailed, Shop.Boxes.Single(box => box.Id == "connector:archive").Lag));
    }

    [Fact]
    public void Can_be_cut_down_to_what_is_connected_to_one_box()
    {
        Assert.Equal(["archive", "factory", "CSAS_1", "RED", "widgets"], NamesOf(Shop.Around("query:CSAS_1")));
        Assert.Equal(["shop", "billing", "orders"], NamesOf(Shop.Around("topic:orders")));
        Assert.Empty(Shop.Around("topic:gone").Boxes);
        Assert.Equal(["shop", "billing", "orders"], NamesOf(Shop.Search("ORD")));
        Assert.Equal(["archive", "billing"], Shop.Cut(2).Boxes.Select(box => box.Name).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(1, 1, 0)]
    [InlineData(2, 5, 5)]
    [InlineData(3, 60, 90)]
    [InlineData(4, 300, 500)]
    public void Are_drawn_without_boxes_on_top_of_each_other(int seed, int boxes, int lines)
    {
        var random = new Random(seed);
        FlowBox[] all = [.. Enumerable.Range(0, boxes).Select(number => new FlowBox(FlowKind.Topic, $"{number}"))];
        // Also circles, and lines that lead back to where they begin.
        var map = new FlowMap(all, [.. Enumerable.Range(0, lines).Select(_ => new FlowLine(random.GetItems(all, 1)[0].Id, random.GetItems(all, 1)[0].Id)).Distinct()]);
        var layout = FlowLayout.Of(map);
        Assert.Equal(boxes, layout.Boxes.Count);
        Assert.Equal(map.Lines.Count(line => line.From != line.To), layout.Lines.Count);
        Assert.All(layout.Boxes, box => Assert.True(box.X >= 0 && box.Y >= 0 && box.X + FlowLayout.BoxWidth <= layout.Width && box.Y + FlowLayout.BoxHeight <= layout.Height + 0.001));
        foreach (var column in layout.Boxes.GroupBy(box => box.X))
        {
            var tops = column.Select(box => box.Y).Order().ToList();
            Assert.All(tops.Zip(tops.Skip(1)), pair => Assert.True(pair.Second - pair.First >= FlowLayout.BoxHeight));
        }
    }

    [Fact]
    public void Go_from_left_to_right()
    {
        var layout = FlowLayout.Of(Shop);
        var places = layout.Boxes.ToDictionary(box => box.Box.Id);
        Assert.All(layout.Lines, line =>
        {
            Assert.True(places[line.Line.From].X < places[line.Line.To].X);
            Assert.Equal((places[line.Line.From].X + FlowLayout.BoxWidth, places[line.Line.To].X), (line.Points[0].X, line.Points[^1].X));
        });
    }

    [Fact]
    public void Begin_at_the_applications_that_write()
    {
        var survey = new FlowSurvey([], new Dictionary<string, GroupLag>(), [], [], SqlCatalog.Empty)
        {
            Producers = [new("checkout", 1, ["orders", "payments"]), new(null, 2, ["clicks"]), new(null, 3, ["clicks"]), new(null, null, ["logs"])],
        };
        var map = survey.ToMap();
        Assert.Equal(
            ["producer:checkout>topic:orders", "producer:checkout>topic:payments", "producer:clicks>topic:clicks", "producer:logs>topic:logs"],
            map.Lines.Select(line => $"{line.From}>{line.To}").Order(StringComparer.Ordinal));
        Assert.Equal(new (string, int?)[] { ("checkout", null), ("clicks", 2), ("logs", 0) }, map.Boxes.Where(box => box.Kind == FlowKind.Producer).Select(box => (box.Name, box.Nameless)));
    }

    private static IEnumerable<string> NamesOf(FlowMap map) => map.Boxes.OrderBy(box => box.Id, StringComparer.Ordinal).Select(box => box.Name);

    private static CatalogSource Source(string name, string topic) => new(name, IsTable: false, topic, "KAFKA", "JSON", IsWindowed: false, [], "");

    private static GroupLag Lag(string group, string topic, long records) => new(group, [new PartitionLag(new TopicPartition(topic, 0), 10, 10 + records)]);
}
