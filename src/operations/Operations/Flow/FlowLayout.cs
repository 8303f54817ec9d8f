namespace Milena.Operations.Flow;

/// <param name="X">The position of the left edge.</param>
/// <param name="Y">The position of the upper edge.</param>
public sealed record PlacedBox(FlowBox Box, double X, double Y, double Width);

/// <param name="Points">
/// The path from the right edge of one box to the left edge of another, as pairs of points. The line bends between the
/// two points of a pair.
/// </param>
public sealed record PlacedLine(FlowLine Line, IReadOnlyList<(double X, double Y)> Points);

/// <summary>The positions of a flow's boxes and lines. Records go from left to right, in columns.</summary>
/// <remarks>
/// Uses Sugiyama's method: assign columns by longest path, order them for few crossings, then place nodes near their
/// neighbours.
/// </remarks>
public sealed record FlowLayout(
    IReadOnlyList<PlacedBox> Boxes, IReadOnlyList<PlacedLine> Lines, double Width, double Height)
{
    public const double BoxHeight = 46;

    private const double ColumnGap = 48;
    private const double RowGap = 14;
    private const double PartGap = 10;
    private const int Sweeps = 12;

    /// <summary>Lays out the connected components of a flow from top to bottom, least healthy first.</summary>
    /// <param name="widthOf">
    /// Returns the width that a box needs for its text. All boxes in a column get the width of the widest one.
    /// </param>
    public static FlowLayout Of(FlowMap map, Func<FlowBox, double> widthOf)
    {
        var parts = map.GetConnectedParts().Select(part => (part.Boxes, Graph: new LayeredGraph(part))).ToList();
        var widths = parts.SelectMany(
            part => part.Boxes.Select((box, node) => (Column: part.Graph.ColumnOf(node), Width: widthOf(box))))
            .ToLookup(box => box.Column, box => box.Width);
        var columns = new List<(double X, double Width)>();
        var right = -ColumnGap;
        var columnCount = parts.Select(part => part.Graph.Columns).DefaultIfEmpty().Max();
        while (columns.Count < columnCount)
        {
            columns.Add((right + ColumnGap, widths[columns.Count].DefaultIfEmpty().Max()));
            right += ColumnGap + columns[^1].Width;
        }

        var boxes = new List<PlacedBox>();
        var lines = new List<PlacedLine>();
        var bottom = -PartGap;
        foreach (var (partBoxes, graph) in parts)
        {
            graph.Order(Sweeps);
            var top = bottom + PartGap;

            // The nodes after the boxes are dummy nodes, which need space only for a line.
            var middlesInPart = graph.Place(Sweeps, node => node < partBoxes.Count ? BoxHeight + RowGap : RowGap);
            var middles = Array.ConvertAll(middlesInPart, middle => top + middle);
            for (var node = 0; node < partBoxes.Count; node++)
            {
                var column = columns[graph.ColumnOf(node)];
                boxes.Add(new PlacedBox(partBoxes[node], column.X, middles[node] - (BoxHeight / 2), column.Width));
            }

            lines.AddRange(
                graph.Routes.Select(way => new PlacedLine(way.Line, ComputeLinePoints(graph, way, columns, middles))));
            bottom = Math.Max(middles.Take(partBoxes.Count).Max() + (BoxHeight / 2), middles.Max());
        }

        return new FlowLayout(boxes, lines, Math.Max(0, right), Math.Max(0, bottom));
    }

    private static List<(double X, double Y)> ComputeLinePoints(
        LayeredGraph graph, LayeredGraph.Way way, List<(double X, double Width)> columns, double[] middles)
    {
        var points = new List<(double X, double Y)>();
        for (var step = 0; step + 1 < way.Nodes.Count; step++)
        {
            var from = way.Nodes[step];
            var to = way.Nodes[step + 1];
            var (x, width) = columns[graph.ColumnOf(from)];
            points.Add((x + width, middles[from]));
            points.Add((columns[graph.ColumnOf(to)].X, middles[to]));
        }

        // A line that closes a cycle was laid out backwards.
        if (way.IsReversed)
        {
            points.Reverse();
        }

        return points;
    }
}
