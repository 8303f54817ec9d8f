namespace Milena.Operations.Flow;

/// <summary>Arranges boxes in columns. Where a line crosses a column, a dummy node keeps space free for it.</summary>
internal sealed class LayeredGraph
{
    private readonly List<int> _columnByNode;
    private readonly List<List<int>> _leftNeighbours = [];
    private readonly List<List<int>> _rightNeighbours = [];
    private readonly List<int>[] _nodesByColumn;

    public LayeredGraph(FlowMap map)
    {
        var index = map.Boxes.Select((box, at) => (box.Id, at)).ToDictionary(entry => entry.Id, entry => entry.at);
        var lines = map.Lines.Where(line => line.From != line.To)
            .Select(line => (line, From: index[line.From], To: index[line.To]))
            .ToList();
        var forward = BreakCycles(map.Boxes.Count, [.. lines.Select(line => (line.From, line.To))]);
        _columnByNode = [.. AssignColumns(map.Boxes.Count, forward)];
        for (var box = 0; box < map.Boxes.Count; box++)
        {
            AddNode();
        }

        var routes = new List<Way>();
        foreach (var ((line, from, _), (start, end)) in lines.Zip(forward))
        {
            var nodes = new List<int> { start };
            for (var column = _columnByNode[start] + 1; column < _columnByNode[end]; column++)
            {
                _columnByNode.Add(column);
                nodes.Add(AddNode());
            }

            nodes.Add(end);
            for (var step = 0; step + 1 < nodes.Count; step++)
            {
                _rightNeighbours[nodes[step]].Add(nodes[step + 1]);
                _leftNeighbours[nodes[step + 1]].Add(nodes[step]);
            }

            routes.Add(new Way(line, nodes, IsReversed: from != start));
        }

        Routes = routes;
        _nodesByColumn =
        [
            .. Enumerable.Range(0, _columnByNode.Max() + 1)
                .Select(
                    column =>
                        Enumerable.Range(0, _columnByNode.Count).Where(node => _columnByNode[node] == column).ToList())
        ];
    }

    /// <summary>The route of a line through the columns.</summary>
    /// <param name="Nodes">The nodes on the route, from left to right.</param>
    /// <param name="IsReversed">Whether the line closes a cycle, so that records flow from right to left.</param>
    public sealed record Way(FlowLine Line, IReadOnlyList<int> Nodes, bool IsReversed);

    public IReadOnlyList<Way> Routes { get; }

    public int Columns => _nodesByColumn.Length;

    public int ColumnOf(int node) => _columnByNode[node];

    /// <summary>Changes the order within columns until few lines cross.</summary>
    public void Order(int sweeps)
    {
        var best = _nodesByColumn.Select(column => column.ToArray()).ToArray();
        var fewest = CountCrossings();
        for (var sweep = 0; sweep < sweeps && fewest > 0; sweep++)
        {
            if (sweep % 2 == 0)
            {
                for (var column = 1; column < Columns; column++)
                {
                    SortByBarycenter(column, column - 1, _leftNeighbours);
                }
            }
            else
            {
                for (var column = Columns - 2; column >= 0; column--)
                {
                    SortByBarycenter(column, column + 1, _rightNeighbours);
                }
            }

            var crossings = CountCrossings();
            if (crossings < fewest)
            {
                best = _nodesByColumn.Select(nodes => nodes.ToArray()).ToArray();
                fewest = crossings;
            }
        }

        for (var column = 0; column < Columns; column++)
        {
            _nodesByColumn[column] = [.. best[column]];
        }
    }

    /// <summary>Positions each node vertically, close to its neighbours.</summary>
    /// <param name="capacityOf">Returns the height that a node occupies in its column.</param>
    /// <returns>The vertical center of each node, measured from the top of the graph.</returns>
    public double[] Place(int sweeps, Func<int, double> capacityOf)
    {
        var middles = new double[_columnByNode.Count];
        foreach (var column in _nodesByColumn)
        {
            PlaceColumn(column, [.. column.Select(_ => 0.0)], capacityOf, middles);
        }

        for (var sweep = 0; sweep < sweeps; sweep++)
        {
            var columns = sweep % 2 == 0 ? _nodesByColumn : _nodesByColumn.Reverse();
            foreach (var column in columns)
            {
                var targets = column.ConvertAll(node => AverageNeighbourMiddles(node, middles));
                PlaceColumn(column, targets, capacityOf, middles);
            }
        }

        var top = Enumerable.Range(0, middles.Length).Min(node => middles[node] - (capacityOf(node) / 2));
        return [.. middles.Select(middle => middle - top)];
    }

    /// <summary>Sorts a column by the average row of each node's neighbours in an adjacent column.</summary>
    private void SortByBarycenter(int column, int adjacentColumn, List<List<int>> neighboursByNode)
    {
        var adjacentRows = GetRowsByNode(adjacentColumn);
        var barycenters = new Dictionary<int, double>();
        foreach (var (row, node) in _nodesByColumn[column].Index())
        {
            var neighbours = neighboursByNode[node];
            barycenters[node] = neighbours.Count > 0 ? neighbours.Average(other => adjacentRows[other]) : row;
        }

        _nodesByColumn[column] = [.. _nodesByColumn[column].OrderBy(node => barycenters[node])];
    }

    private double AverageNeighbourMiddles(int node, double[] middles) =>
        _leftNeighbours[node].Concat(_rightNeighbours[node])
            .Select(other => middles[other])
            .DefaultIfEmpty(middles[node])
            .Average();

    /// <summary>
    /// Finds the positions nearest to the wanted ones that keep the order and spacing of the nodes. Neighbours that
    /// would overlap move together.
    /// </summary>
    private static void PlaceColumn(
        List<int> column, List<double> targets, Func<int, double> heightOf, double[] middles)
    {
        // A block is a run of tightly stacked nodes. Sum / Count is the average shift that its nodes want from their
        // stacked offsets. If a block wants a larger shift than the next one, they would overlap, so they are merged.
        var offsets = new double[column.Count];
        var offset = 0.0;
        var blocks = new List<(double Sum, int Count)>();
        for (var row = 0; row < column.Count; row++)
        {
            if (row > 0)
            {
                offset += (heightOf(column[row - 1]) + heightOf(column[row])) / 2;
            }

            offsets[row] = offset;
            blocks.Add((targets[row] - offsets[row], 1));
            while (blocks is [.., var before, var last] && before.Sum / before.Count > last.Sum / last.Count)
            {
                blocks.RemoveRange(blocks.Count - 2, 2);
                blocks.Add((before.Sum + last.Sum, before.Count + last.Count));
            }
        }

        var next = 0;
        foreach (var (sum, count) in blocks)
        {
            for (var end = next + count; next < end; next++)
            {
                middles[column[next]] = (sum / count) + offsets[next];
            }
        }
    }

    private int AddNode()
    {
        _leftNeighbours.Add([]);
        _rightNeighbours.Add([]);
        return _leftNeighbours.Count - 1;
    }

    private Dictionary<int, int> GetRowsByNode(int column) =>
        _nodesByColumn[column].Select((node, at) => (node, at)).ToDictionary(entry => entry.node, entry => entry.at);

    private long CountCrossings()
    {
        var crossings = 0L;
        for (var column = 0; column + 1 < Columns; column++)
        {
            // Two lines cross if their ends are in the opposite order to their starts.
            var rows = GetRowsByNode(column + 1);
            var ends = _nodesByColumn[column].SelectMany(
                node => _rightNeighbours[node].Select(other => rows[other]).Order()).ToList();
            var counts = new int[rows.Count + 1];
            for (var lineIndex = 0; lineIndex < ends.Count; lineIndex++)
            {
                // A Fenwick tree counts the earlier lines that end further down.
                crossings += lineIndex;
                for (var place = ends[lineIndex] + 1; place > 0; place -= place & -place)
                {
                    crossings -= counts[place];
                }

                for (var place = ends[lineIndex] + 1; place < counts.Length; place += place & -place)
                {
                    counts[place]++;
                }
            }
        }

        return crossings;
    }

    /// <summary>Reverses the lines that close a cycle.</summary>
    private static List<(int From, int To)> BreakCycles(int count, IReadOnlyList<(int From, int To)> lines)
    {
        var outgoingLines = lines.Select((line, at) => (line, at))
            .ToLookup(entry => entry.line.From, entry => entry.at);
        var nodesWithInput = lines.Select(line => line.To).ToHashSet();
        var state = new byte[count];
        var reversed = new HashSet<int>();
        const byte onPath = 1, done = 2;
        foreach (var start in Enumerable.Range(0, count).OrderBy(nodesWithInput.Contains))
        {
            if (state[start] == done)
            {
                continue;
            }

            // Use an explicit stack and not recursion, because a chain may be long.
            var path = new Stack<(int Node, IEnumerator<int> Lines)>();
            Enter(start);
            while (path.TryPeek(out var top))
            {
                if (!top.Lines.MoveNext())
                {
                    state[path.Pop().Node] = done;
                    continue;
                }

                var to = lines[top.Lines.Current].To;
                if (state[to] == onPath)
                {
                    reversed.Add(top.Lines.Current);
                }
                else if (state[to] != done)
                {
                    Enter(to);
                }
            }

            void Enter(int node)
            {
                state[node] = onPath;
                path.Push((node, outgoingLines[node].GetEnumerator()));
            }
        }

        return [.. lines.Select((line, at) => reversed.Contains(at) ? (line.To, line.From) : line)];
    }

    /// <summary>
    /// Puts each node one column after its last predecessor. A node without predecessors goes directly before its first
    /// successor.
    /// </summary>
    private static int[] AssignColumns(int count, IReadOnlyList<(int From, int To)> lines)
    {
        var columns = new int[count];
        var pendingInputs = new int[count];
        var successors = lines.ToLookup(line => line.From, line => line.To);
        foreach (var (_, to) in lines)
        {
            pendingInputs[to]++;
        }

        bool[] isRoot = [.. pendingInputs.Select(inputCount => inputCount == 0)];
        var ready = new Queue<int>(Enumerable.Range(0, count).Where(node => isRoot[node]));
        while (ready.TryDequeue(out var node))
        {
            foreach (var to in successors[node])
            {
                columns[to] = Math.Max(columns[to], columns[node] + 1);
                pendingInputs[to]--;
                if (pendingInputs[to] == 0)
                {
                    ready.Enqueue(to);
                }
            }
        }

        for (var node = 0; node < count; node++)
        {
            if (isRoot[node] && successors[node].Any())
            {
                columns[node] = successors[node].Min(to => columns[to]) - 1;
            }
        }

        return columns;
    }
}
