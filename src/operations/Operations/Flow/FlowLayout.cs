namespace Milena.Operations.Flow;

/// <param name="X">The position of the left edge.</param>
/// <param name="Y">The position of the upper edge.</param>
public sealed record PlacedBox(FlowBox Box, double X, double Y);

/// <param name="Points">
/// The path from the right edge of one box to the left edge of another, as pairs of points. The line bends between the two points of a pair.
/// </param>
public sealed record PlacedLine(FlowLine Line, IReadOnlyList<(double X, double Y)> Points);

/// <summary>The positions of a flow's boxes and lines. Records go from left to right, in columns.</summary>
/// <remarks>Uses Sugiyama's method: assign columns by longest path, order them for few crossings, then place nodes near their neighbours.</remarks>
public sealed record FlowLayout(IReadOnlyList<PlacedBox> Boxes, IReadOnlyList<PlacedLine> Lines, double Width, double Height)
{
    public const double BoxWidth = 188;
    public const double BoxHeight = 46;

    private const double ColumnGap = 48;
    private const double RowGap = 14;
    private const int Sweeps = 12;

    public static FlowLayout Of(FlowMap map)
    {
        if (map.Boxes.Count == 0)
        {
            return new FlowLayout([], [], 0, 0);
        }

        var graph = new LayeredGraph(map);
        graph.Order(Sweeps);
        var middles = graph.Place(Sweeps, node => node < map.Boxes.Count ? BoxHeight + RowGap : RowGap);
        var boxes = map.Boxes.Select((box, node) => new PlacedBox(box, XOf(graph.ColumnOf(node)), middles[node] - (BoxHeight / 2))).ToList();
        var lines = graph.Ways.Select(way => new PlacedLine(way.Line, PointsOf(graph, way, middles))).ToList();
        return new FlowLayout(boxes, lines, XOf(graph.Columns - 1) + BoxWidth, Math.Max(boxes.Max(box => box.Y) + BoxHeight, middles.Max()));
    }

    private static double XOf(int column) => column * (BoxWidth + ColumnGap);

    private static List<(double X, double Y)> PointsOf(LayeredGraph graph, LayeredGraph.Way way, double[] middles)
    {
        var points = new List<(double X, double Y)>();
        for (var step = 0; step + 1 < way.Nodes.Count; step++)
        {
            var (from, to) = (way.Nodes[step], way.Nodes[step + 1]);
            points.Add((XOf(graph.ColumnOf(from)) + BoxWidth, middles[from]));
            points.Add((XOf(graph.ColumnOf(to)), middles[to]));
        }

        // A line that closes a cycle was laid out backwards.
        if (way.IsReversed)
        {
            points.Reverse();
        }

        return points;
    }
}
