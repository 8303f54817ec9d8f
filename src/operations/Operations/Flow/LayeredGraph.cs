namespace Milena.Operations.Flow;

/// <summary>Arranges boxes in columns. Where a line crosses a column, a dummy node keeps space free for it.</summary>
internal sealed class LayeredGraph
{
    private readonly List<int> _column;
    private readonly List<List<int>> _left = [];
    private readonly List<List<int>> _right = [];
    private readonly List<int>[] _order;

    public LayeredGraph(FlowMap map)
    {
        var index = map.Boxes.Select((box, at) => (box.Id, at)).ToDictionary(entry => entry.Id, entry => entry.at);
        var lines = map.Lines.Where(line => line.From != line.To).Select(line => (line, From: index[line.From], To: index[line.To])).ToList();
        var forward = WithoutCycles(map.Boxes.Count, [.. lines.Select(line => (line.From, line.To))]);
        _column = [.. ColumnsOf(map.Boxes.Count, forward)];
        map.Boxes.ToList().ForEach(_ => AddNode());
        var ways = new List<Way>();
        foreach (var ((line, from, _), (start, end)) in lines.Zip(forward))
        {
            var nodes = new List<int> { start };
            for (var column = _column[start] + 1; column < _column[end]; column++)
            {
                _column.Add(column);
                nodes.Add(AddNode());
            }

            nodes.Add(end);
            for (var step = 0; step + 1 < nodes.Count; step++)
            {
                _right[nodes[step]].Add(nodes[step + 1]);
                _left[nodes[step + 1]].Add(nodes[step]);
            }

            ways.Add(new Way(line, nodes, IsReversed: from != start));
        }

        Ways = ways;
        _order =
        [
            .. Enumerable.Range(0, _column.Max() + 1)
                .Select(column => Enumerable.Range(0, _column.Count).Where(node => _column[node] == column).ToList())
        ];
    }

    /// <param name="Nodes">From left to right.</param>
    /// <param name="IsReversed">Whether records go from right to left, in a circle.</param>
    public sealed record Way(FlowLine Line, IReadOnlyList<int> Nodes, bool IsReversed);

    public IReadOnlyList<Way> Ways { get; }

    public int Columns => _order.Length;

    public int ColumnOf(int node) => _column[node];

    /// <summary>Changes the order within columns until few lines cross.</summary>
    public void Order(int sweeps)
    {
        var best = _order.Select(column => column.ToArray()).ToArray();
        var fewest = Crossings();
        for (var sweep = 0; sweep < sweeps && fewest > 0; sweep++)
        {
            var isForward = sweep % 2 == 0;
            foreach (var column in isForward ? Enumerable.Range(1, Columns - 1) : Enumerable.Range(0, Columns - 1).Reverse())
            {
                var places = PlacesIn(isForward ? column - 1 : column + 1);
                var wishes = _order[column].Select((node, at) => (node, at))
                    .ToDictionary(
                        entry => entry.node,
                        entry => (isForward ? _left : _right)[entry.node] is { Count: > 0 } beside ? beside.Average(other =>
                            places[other]) : entry.at);
                _order[column] = [.. _order[column].OrderBy(node => wishes[node])];
            }

            var crossings = Crossings();
            if (crossings < fewest)
            {
                best = _order.Select(nodes => nodes.ToArray()).ToArray();
                fewest = crossings;
            }
        }

        for (var column = 0; column < Columns; column++)
        {
            _order[column] = [.. best[column]];
        }
    }

    /// <summary>Gives each node a height near those that it is connected to.</summary>
    /// <param name="capacityOf">How much of a column a node takes.</param>
    /// <returns>The middle of each node; the first one of a column may be at the upper edge.</returns>
    public double[] Place(int sweeps, Func<int, double> capacityOf)
    {
        var middles = new double[_column.Count];
        foreach (var column in _order)
        {
            Settle(column, [.. column.Select(_ => 0.0)], capacityOf, middles);
        }

        for (var sweep = 0; sweep < sweeps; sweep++)
        {
            foreach (var column in sweep % 2 == 0 ? _order : _order.Reverse())
            {
                Settle(
                    column,
                    [
                        .. column.Select(
                            node => _left[node].Concat(_right[node]).Select(other => middles[other]).DefaultIfEmpty(middles[node]).Average())
                    ],
                    capacityOf,
                    middles);
            }
        }

        var top = Enumerable.Range(0, middles.Length).Min(node => middles[node] - (capacityOf(node) / 2));
        return [.. middles.Select(middle => middle - top)];
    }

    /// <summary>
    /// Finds the positions nearest to the wanted ones that keep the order and spacing of the nodes. Neighbours that would overlap move together.
    /// </summary>
    private static void Settle(List<int> column, List<double> wishes, Func<int, double> capacityOf, double[] middles)
    {
        var offsets = new double[column.Count];
        var offset = 0.0;
        var blocks = new List<(double Sum, int Count)>();
        for (var at = 0; at < column.Count; at++)
        {
            offsets[at] = offset += at == 0 ? 0 : (capacityOf(column[at - 1]) + capacityOf(column[at])) / 2;
            blocks.Add((wishes[at] - offsets[at], 1));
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
        _left.Add([]);
        _right.Add([]);
        return _left.Count - 1;
    }

    private Dictionary<int, int> PlacesIn(int column) =>
        _order[column].Select((node, at) => (node, at)).ToDictionary(entry => entry.node, entry => entry.at);

    private long Crossings()
    {
        var crossings = 0L;
        for (var column = 0; column + 1 < Columns; column++)
        {
            // Two lines cross if their ends are in the opposite order to their starts.
            var places = PlacesIn(column + 1);
            var ends = _order[column].SelectMany(node => _right[node].Select(other => places[other]).Order()).ToList();
            var counts = new int[places.Count + 1];
            for (var at = 0; at < ends.Count; at++)
            {
                // A Fenwick tree counts the earlier lines that end further down.
                crossings += at;
                for (var place = ends[at] + 1; place > 0; place -= place & -place)
                {
                    crossings -= counts[place];
                }

                for (var place = ends[at] + 1; place < counts.Length; place += place & -place)
                {
                    counts[place]++;
                }
            }
        }

        return crossings;
    }

    /// <summary>Reverses the lines that close a cycle.</summary>
    private static List<(int From, int To)> WithoutCycles(int count, IReadOnlyList<(int From, int To)> lines)
    {
        var next = lines.Select((line, at) => (line, at)).ToLookup(entry => entry.line.From, entry => entry.at);
        var hasBeginning = lines.Select(line => line.To).ToHashSet();
        var state = new byte[count];
        var turned = new HashSet<int>();
        const byte open = 1, done = 2;
        foreach (var start in Enumerable.Range(0, count).OrderBy(hasBeginning.Contains))
        {
            if (state[start] == done)
            {
                continue;
            }

            // Use an explicit stack and not recursion, because a chain may be long.
            var way = new Stack<(int Node, IEnumerator<int> Lines)>();
            Enter(start);
            while (way.TryPeek(out var top))
            {
                if (!top.Lines.MoveNext())
                {
                    state[way.Pop().Node] = done;
                    continue;
                }

                var to = lines[top.Lines.Current].To;
                if (state[to] == open)
                {
                    turned.Add(top.Lines.Current);
                }
                else if (state[to] != done)
                {
                    Enter(to);
                }
            }

            void Enter(int node)
            {
                state[node] = open;
                way.Push((node, next[node].GetEnumerator()));
            }
        }

        return [.. lines.Select((line, at) => turned.Contains(at) ? (line.To, line.From) : line)];
    }

    /// <summary>Puts each node one column after its last predecessor. A node without predecessors goes directly before its first successor.</summary>
    private static int[] ColumnsOf(int count, IReadOnlyList<(int From, int To)> lines)
    {
        var columns = new int[count];
        var waiting = new int[count];
        var next = lines.ToLookup(line => line.From, line => line.To);
        foreach (var (_, to) in lines)
        {
            waiting[to]++;
        }

        bool[] isFirst = [.. waiting.Select(before => before == 0)];
        for (var ready = new Queue<int>(Enumerable.Range(0, count).Where(node => isFirst[node])); ready.TryDequeue(out var node);)
        {
            foreach (var to in next[node])
            {
                columns[to] = Math.Max(columns[to], columns[node] + 1);
                if (--waiting[to] == 0)
                {
                    ready.Enqueue(to);
                }
            }
        }

        for (var node = 0; node < count; node++)
        {
            columns[node] = isFirst[node] && next[node].Any() ? next[node].Min(to => columns[to]) - 1 : columns[node];
        }

        return columns;
    }
}
