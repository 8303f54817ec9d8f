namespace Milena.Client;

/// <summary>
/// A directed graph with capacities and costs, in which <see cref="Solve"/> finds the cheapest of the maximum flows.
/// </summary>
/// <remarks>
/// The primal-dual method: Dijkstra's search updates the node potentials, and blocking flows then saturate all
/// cheapest paths at once. So the number of searches depends on the number of different path costs, not on the size
/// of the flow.
/// </remarks>
internal sealed class FlowNetwork
{
    public const int Source = 0;
    public const int Sink = 1;

    private const long Unreached = long.MaxValue;

    // Edge e and its reverse e ^ 1 are stored side by side. The reverse's residual capacity is the edge's flow.
    private readonly List<int> _target = [];
    private readonly List<int> _residualCapacity = [];
    private readonly List<long> _cost = [];
    private readonly List<List<int>> _edgesFrom = [[], []];
    private long[] _potential = [];
    private long[] _distance = [];

    public int AddNode()
    {
        _edgesFrom.Add([]);
        return _edgesFrom.Count - 1;
    }

    /// <param name="cost">For each unit of flow; not negative.</param>
    /// <returns>The edge's number, for <see cref="GetFlow"/>.</returns>
    public int AddEdge(int from, int to, int capacity, long cost = 0)
    {
        var edge = _target.Count;
        _target.AddRange(to, from);
        _residualCapacity.AddRange(capacity, 0);
        _cost.AddRange(cost, -cost);
        _edgesFrom[from].Add(edge);
        _edgesFrom[to].Add(edge + 1);
        return edge;
    }

    public int GetFlow(int edge) => _residualCapacity[edge ^ 1];

    /// <summary>
    /// Whether the node is still reachable from the source in the residual graph after <see cref="Solve"/>. Such nodes
    /// form the source side of a minimum cut.
    /// </summary>
    public bool IsOnSourceSideOfMinCut(int node) => _distance[node] != Unreached;

    public void Solve()
    {
        _potential = new long[_edgesFrom.Count];
        _distance = new long[_edgesFrom.Count];
        while (TryFindShortestPaths())
        {
            for (var node = 0; node < _potential.Length; node++)
            {
                _potential[node] += Math.Min(_distance[node], _distance[Sink]);
            }

            for (var depths = FindDepths(); depths[Sink] > 0; depths = FindDepths())
            {
                PushBlockingFlow(depths);
            }
        }
    }

    /// <summary>
    /// The potentials keep this non-negative for edges with residual capacity. It is zero on all cheapest paths.
    /// </summary>
    private long GetReducedCost(int edge) => _cost[edge] + _potential[_target[edge ^ 1]] - _potential[_target[edge]];

    private bool IsAdmissible(int edge) => _residualCapacity[edge] > 0 && GetReducedCost(edge) == 0;

    /// <returns>Whether a path to the sink is left.</returns>
    private bool TryFindShortestPaths()
    {
        Array.Fill(_distance, Unreached);
        _distance[Source] = 0;
        var nearest = new PriorityQueue<int, long>([(Source, 0)]);
        while (nearest.TryDequeue(out var node, out var distance))
        {
            if (distance > _distance[node])
            {
                continue;
            }

            foreach (var edge in _edgesFrom[node])
            {
                var candidateDistance = distance + GetReducedCost(edge);
                if (_residualCapacity[edge] > 0 && candidateDistance < _distance[_target[edge]])
                {
                    _distance[_target[edge]] = candidateDistance;
                    nearest.Enqueue(_target[edge], candidateDistance);
                }
            }
        }

        return _distance[Sink] != Unreached;
    }

    /// <returns>For each node, the number of nodes on the shortest admissible path to it; 0 if there is none.</returns>
    private int[] FindDepths()
    {
        var depths = new int[_edgesFrom.Count];
        depths[Source] = 1;
        var queue = new Queue<int>([Source]);
        while (queue.TryDequeue(out var node))
        {
            foreach (var edge in _edgesFrom[node])
            {
                if (depths[_target[edge]] == 0 && IsAdmissible(edge))
                {
                    depths[_target[edge]] = depths[node] + 1;
                    queue.Enqueue(_target[edge]);
                }
            }
        }

        return depths;
    }

    /// <summary>
    /// Saturates all paths of the level graph. Iterative, because a path may be too long for recursion.
    /// </summary>
    private void PushBlockingFlow(int[] depths)
    {
        var nextEdgeIndex = new int[_edgesFrom.Count];
        var path = new Stack<int>();
        while (nextEdgeIndex[Source] < _edgesFrom[Source].Count)
        {
            var node = path.TryPeek(out var last) ? _target[last] : Source;
            if (node == Sink)
            {
                var amount = path.Min(edge => _residualCapacity[edge]);
                while (path.TryPop(out var edge))
                {
                    _residualCapacity[edge] -= amount;
                    _residualCapacity[edge ^ 1] += amount;
                }
            }
            else if (nextEdgeIndex[node] == _edgesFrom[node].Count)
            {
                // Dead end: backtrack, and try the previous node's next edge.
                var previousNode = _target[path.Pop() ^ 1];
                nextEdgeIndex[previousNode]++;
            }
            else
            {
                var edge = _edgesFrom[node][nextEdgeIndex[node]];
                if (depths[_target[edge]] == depths[node] + 1 && IsAdmissible(edge))
                {
                    path.Push(edge);
                }
                else
                {
                    nextEdgeIndex[node]++;
                }
            }
        }
    }
}
