using System.Text.Json;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Model;
using Milena.Operations.Clusters;
using Milena.Operations.Connectors;
using Milena.Operations.Flow;
using Milena.Operations.Groups;
using Milena.Operations.Sql;

namespace Milena.Operations.Tests.Flow;

/// <summary>
/// Tests the flow map: a diagram with boxes for topics and their clients, and lines for the record flow.
/// </summary>
public sealed class RecordFlowTests
{
    private static readonly FlowMap Shop = new FlowSnapshot(
        [],
        new Dictionary<string, GroupLag>
        {
            ["billing"] = Lag("billing", "orders", 7),
            ["connect-archive"] = Lag("connect-archive", "RED", 2),
            ["q-group"] = Lag("q-group", "widgets", 0)
        },
        [
            new("billing", "Stable", "classic", "consumer"),
            new("connect-archive", "Stable", "classic", "consumer"),
            new("q-group", "Stable", "classic", "consumer"),
            new("idle", "Empty", "classic", "consumer")
        ],
        [
            Connector("factory", "source", "RUNNING", "widgets"), Connector("shop", "source", "RUNNING", "orders"),
            Connector("archive", "sink", "FAILED", "RED"),
        ],
        new SqlCatalog(
            [Source("REDS", "RED"), Source("WIDGETS", "widgets")],
            [new CatalogQuery("CSAS_1", "", "RUNNING", ["WIDGETS"], ["REDS"], "q-group", null)])).ToMap();

    [Fact]
    public void Lines_lead_from_connectors_through_topics_and_queries_to_consumers()
    {
        Assert.Equal(
            [
                "connector:factory>topic:widgets",
                "connector:shop>topic:orders",
                "query:CSAS_1>topic:RED",
                "topic:RED>connector:archive",
                "topic:orders>group:billing",
                "topic:widgets>query:CSAS_1"
            ],
            Shop.Lines.Select(line => $"{line.From}>{line.To}").Order(StringComparer.Ordinal));
        Assert.Equal(7, Shop.Boxes.Single(box => box.Id == "group:billing").Lag);
        Assert.Equal(2, Shop.Boxes.Single(box => box.Condition == Condition.Failed).Lag);
    }

    [Fact]
    public void The_map_can_be_filtered_to_connected_or_matching_boxes()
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
    public void The_layout_has_no_overlapping_boxes(int seed, int boxes, int lines)
    {
        var random = new Random(seed);
        FlowBox[] all = [.. Enumerable.Range(0, boxes).Select(number => new FlowBox(FlowKind.Topic, $"{number}"))];
        // Includes cycles and self-loops.
        var map = new FlowMap(
            all,
            [
                .. Enumerable.Range(0, lines)
                    .Select(_ => new FlowLine(random.GetItems(all, 1)[0].Id, random.GetItems(all, 1)[0].Id))
                    .Distinct(),
            ]);
        var layout = FlowLayout.Of(map, WidthOf);
        Assert.Equal(boxes, layout.Boxes.Count);
        Assert.Equal(map.Lines.Count(line => line.From != line.To), layout.Lines.Count);
        Assert.All(layout.Boxes, box => Assert.True(
            box.X >= 0 && box.Y >= 0 && box.Width >= WidthOf(box.Box) && box.X + box.Width <= layout.Width
                && box.Y + FlowLayout.BoxHeight <= layout.Height + 0.001));
        foreach (var column in layout.Boxes.GroupBy(box => box.X))
        {
            var tops = column.Select(box => box.Y).Order().ToList();
            Assert.All(tops.Zip(tops.Skip(1)), pair => Assert.True(pair.Second - pair.First >= FlowLayout.BoxHeight));
        }
    }

    [Fact]
    public void Lines_run_from_left_to_right()
    {
        var layout = FlowLayout.Of(Shop, WidthOf);
        var places = layout.Boxes.ToDictionary(box => box.Box.Id);
        Assert.All(layout.Lines, line =>
        {
            Assert.True(places[line.Line.From].X < places[line.Line.To].X);
            Assert.Equal(
                (places[line.Line.From].X + places[line.Line.From].Width, places[line.Line.To].X),
                (line.Points[0].X, line.Points[^1].X));
        });
    }

    [Fact]
    public void Producers_are_shown_and_unnamed_ones_are_grouped_by_topic()
    {
        var survey = new FlowSnapshot([], new Dictionary<string, GroupLag>(), [], [], SqlCatalog.Empty)
        {
            Producers =
            [
                new("checkout", 1, ["orders", "payments"]),
                new(null, 2, ["clicks"]),
                new(null, 3, ["clicks"]),
                new(null, null, ["logs"]),
            ],
        };
        var map = survey.ToMap();
        Assert.Equal(
            [
                "producer:checkout>topic:orders",
                "producer:checkout>topic:payments",
                "producer:clicks>topic:clicks",
                "producer:logs>topic:logs",
            ],
            map.Lines.Select(line => $"{line.From}>{line.To}").Order(StringComparer.Ordinal));
        Assert.Equal(
            new (string, int?)[] { ("checkout", null), ("clicks", 2), ("logs", 0) },
            map.Boxes.Where(box => box.Kind == FlowKind.Producer).Select(box => (box.Name, box.Nameless)));
    }

    [Fact]
    public void Fold_does_not_merge_sources_with_sinks()
    {
        var topic = new FlowBox(FlowKind.Topic, "orders");
        var source = new FlowBox(FlowKind.Connector, "pg-in");
        var sinks = Enumerable.Range(0, 3).Select(number => new FlowBox(FlowKind.Connector, $"pg-{number}")).ToList();
        var map = new FlowMap(
            [topic, source, .. sinks],
            [new(source.Id, topic.Id), .. sinks.Select(sink => new FlowLine(topic.Id, sink.Id))]);
        Assert.Equal(
            new (string, int?)[] { ("orders", null), ("pg-in", null), ("pg-", 3) },
            map.Fold(null).Boxes.Select(box => (box.Name, box.Folded)));
    }

    [Fact]
    public void Fold_groups_boxes_by_prefix_and_keeps_failed_boxes_separate_and_on_top()
    {
        var pairs = (from team in new[] { "ads.eu", "ads.us", "shop" }
                     from number in Enumerable.Range(0, 50)
                     select (Topic: new FlowBox(FlowKind.Topic, $"{team}.events.{number}"),
                         Sink: new FlowBox(FlowKind.Connector, $"{team}-{number}", Lag: 10)
                         {
                             Condition = (team, number) == ("shop", 7) ? Condition.Failed : Condition.Running,
                         })).ToList();
        var map = new FlowMap(
            [.. pairs.SelectMany(pair => new[] { pair.Topic, pair.Sink })],
            [.. pairs.Select(pair => new FlowLine(pair.Topic.Id, pair.Sink.Id))]);

        var folded = map.Fold(within: null);
        Assert.Equal(
            new (string, int?, long?)[]
            {
                ("ads.", 100, null),
                ("ads.", 100, 1000),
                ("shop.", 50, null),
                ("shop-", 49, 490),
                ("shop-7", null, 10),
            },
            folded.Boxes.Select(box => (box.Name, box.Folded, box.Lag)));
        Assert.Equal(3, folded.Lines.Count);
        Assert.Equal("shop-7", FlowLayout.Of(folded, WidthOf).Boxes.MinBy(box => box.Y)!.Box.Name);
        Assert.Equal(
            ["ads.eu.", "ads.eu-", "ads.us.", "ads.us-"],
            map.Within("ads.").Fold("ads.").Boxes.Select(box => box.Name));
        Assert.Equal(50, map.Within("ads.eu.").Fold("ads.eu.").Boxes.Count(box => box.Kind == FlowKind.Topic));
    }

    private static FlowConnector Connector(string name, string type, string state, string topic) => new(
        ConnectorStatus.Of(
            JsonSerializer.SerializeToNode(
                new { name, type, connector = new { state = "RUNNING" }, tasks = new[] { new { id = 0, state } } })!),
        [topic]);

    private static double WidthOf(FlowBox box) => 50 + (8 * box.Name.Length);

    private static IEnumerable<string> NamesOf(FlowMap map) =>
        map.Boxes.OrderBy(box => box.Id, StringComparer.Ordinal).Select(box => box.Name);

    private static CatalogSource Source(string name, string topic) =>
        new(name, IsTable: false, topic, "KAFKA", "JSON", IsWindowed: false, [], "");

    private static GroupLag Lag(string group, string topic, long records) =>
        new(group, [new PartitionLag(new TopicPartition(topic, 0), 10, 10 + records)]);
}
