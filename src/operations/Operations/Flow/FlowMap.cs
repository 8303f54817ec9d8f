using Milena.Operations.Connectors;
using Milena.Operations.Lists;

namespace Milena.Operations.Flow;

/// <summary>The kind of node (box) in the data flow diagram.</summary>
public enum FlowKind
{
    /// <summary>Applications that write to topics.</summary>
    Producer,
    Connector,
    Topic,
    Query,
    Group,

    /// <summary>A mirror's source cluster, labelled with the mirror's name.</summary>
    Mirror,
}

/// <summary>A node in the data flow diagram.</summary>
/// <param name="State">The state label of a group or mirror, such as Stable; null for other boxes.</param>
/// <param name="Lag">The number of unread records; null if the box does not consume.</param>
/// <param name="IsBehind">Whether the lag is more than a few seconds of incoming records.</param>
/// <param name="RecordsPerSecond">A topic's write rate; null if unknown.</param>
public sealed record FlowBox(
    FlowKind Kind,
    string Name,
    string? State = null,
    long? Lag = null,
    bool IsBehind = false,
    double? RecordsPerSecond = null)
{
    /// <summary>
    /// For a box of unnamed producers, which is labelled with their topics: the number of producers, or 0 if the
    /// brokers cannot count them. Null for other boxes.
    /// </summary>
    public int? Nameless { get; init; }

    /// <summary>The number of boxes merged into this one under their common prefix; null for a single box.</summary>
    public int? Folded { get; init; }

    /// <summary>The condition of a connector, query or mirror. Other boxes count as running.</summary>
    public Condition Condition { get; init; } = Condition.Running;

    /// <summary>Why it has failed or is retrying; for a mirror, its state in a sentence.</summary>
    public string? Reason { get; init; }

    /// <summary>The address of a mirror's source; null for other boxes.</summary>
    public string? Source { get; init; }

    /// <summary>The unique id, such as <c>topic:orders</c>.</summary>
    public string Id { get; private init; } = IdOf(Kind, Name);

    public static string IdOf(FlowKind kind, string name) => $"{kind.ToString().ToLowerInvariant()}:{name}";

    /// <summary>Merges boxes of the same kind and condition, and sums their lags and rates.</summary>
    internal static FlowBox Fold(string prefix, IReadOnlyList<FlowBox> boxes)
    {
        var first = boxes[0];
        var commonState = boxes.All(box => box.State == first.State) ? first.State : null;
        var totalLag = boxes.Any(box => box.Lag is not null) ? boxes.Sum(box => box.Lag) : null;
        var isBehind = boxes.Any(box => box.IsBehind);
        return new(first.Kind, prefix, commonState, totalLag, isBehind, boxes.Sum(box => box.RecordsPerSecond))
        {
            Folded = boxes.Count,
            Condition = first.Condition,
            Id = $"folded {first.Id}",
        };
    }
}

/// <summary>A directed edge in the diagram, between two box ids.</summary>
public sealed record FlowLine(string From, string To);

/// <summary>How records flow through a cluster.</summary>
public sealed record FlowMap(IReadOnlyList<FlowBox> Boxes, IReadOnlyList<FlowLine> Lines)
{
    private const int MinFolded = 3;

    /// <summary>Returns one box with everything upstream and downstream of it.</summary>
    public FlowMap Around(string id)
    {
        var found = new HashSet<string>(FindReachable(id, Lines.ToLookup(line => line.From, line => line.To)));
        found.UnionWith(FindReachable(id, Lines.ToLookup(line => line.To, line => line.From)));
        return SelectBoxes(found);
    }

    /// <summary>The boxes whose names contain a string, and their neighbours.</summary>
    public FlowMap Search(string text) =>
        WithNeighbours(box => box.Name.Contains(text, StringComparison.OrdinalIgnoreCase));

    /// <summary>The boxes whose names have a prefix, and their neighbours.</summary>
    public FlowMap Within(string prefix) => WithNeighbours(box => Prefixes.Has(box.Name, prefix));

    /// <summary>
    /// Merges boxes that have the same kind, condition and name prefix. Sources are never merged with sinks.
    /// </summary>
    /// <param name="within">
    /// The prefix that the user has expanded, if any. Its boxes are merged by the next word of their names.
    /// </param>
    public FlowMap Fold(string? within)
    {
        var sharedPrefix = Prefixes.Shared(
            [.. Boxes.Select(box => box.Name).Where(name => Prefixes.Has(name, within))], within);
        var replacements = new Dictionary<string, FlowBox>();
        var idsWithInput = Lines.Select(line => line.To).ToHashSet();
        var groups = Boxes.GroupBy(box => (
            box.Kind,
            box.Condition,
            IsSink: box.Kind == FlowKind.Connector && idsWithInput.Contains(box.Id),
            Prefix: Prefixes.Of(box.Name, sharedPrefix)));
        foreach (var group in groups)
        {
            var folded = group.Key.Prefix is { } prefix && group.Count() >= MinFolded
                ? FlowBox.Fold(prefix, [.. group])
                : null;
            foreach (var box in group)
            {
                replacements[box.Id] = folded ?? box;
            }
        }

        return new FlowMap(
            [.. Boxes.Select(box => replacements[box.Id]).Distinct()],
            [.. Lines.Select(line => new FlowLine(replacements[line.From].Id, replacements[line.To].Id)).Distinct()]);
    }

    /// <summary>
    /// Limits the number of boxes. Failing boxes have priority, then those with the greatest lags and rates.
    /// </summary>
    public FlowMap Cut(int max) => SelectBoxes(
    [
        .. Boxes.OrderBy(box => box.Condition)
            .ThenByDescending(box => (box.IsBehind, box.Lag ?? 0, box.RecordsPerSecond ?? 0))
            .Take(max)
            .Select(box => box.Id)
    ]);

    /// <summary>Returns the connected components, least healthy first.</summary>
    internal IEnumerable<FlowMap> GetConnectedParts()
    {
        var neighbours = Lines.Concat(Lines.Select(line => new FlowLine(line.To, line.From)))
            .ToLookup(line => line.From, line => line.To);
        var seen = new HashSet<string>();
        // Do not sort by rate. Rates change constantly, which would keep reordering the components.
        var worstFirst = this with
        {
            Boxes =
            [
                .. Boxes.OrderBy(box => box.Condition)
                    .ThenByDescending(box => box.IsBehind ? box.Lag : null)
                    .ThenBy(box => box.Name, StringComparer.Ordinal)
            ],
        };
        foreach (var box in worstFirst.Boxes.Where(box => !seen.Contains(box.Id)))
        {
            var part = FindReachable(box.Id, neighbours);
            seen.UnionWith(part);
            yield return worstFirst.SelectBoxes(part);
        }
    }

    private FlowMap WithNeighbours(Func<FlowBox, bool> isWanted)
    {
        var found = Boxes.Where(isWanted).Select(box => box.Id).ToHashSet();
        var neighbours = Lines.Where(line => found.Contains(line.From) || found.Contains(line.To))
            .SelectMany(line => new[] { line.From, line.To });
        return SelectBoxes([.. found, .. neighbours]);
    }

    private FlowMap SelectBoxes(HashSet<string> ids) =>
        new([.. Boxes.Where(box => ids.Contains(box.Id))],
        [
            .. Lines.Where(line => ids.Contains(line.From) && ids.Contains(line.To)),
        ]);

    private static HashSet<string> FindReachable(string start, ILookup<string, string> next)
    {
        var seen = new HashSet<string> { start };
        var pending = new Stack<string>([start]);
        while (pending.TryPop(out var id))
        {
            foreach (var neighbour in next[id])
            {
                if (seen.Add(neighbour))
                {
                    pending.Push(neighbour);
                }
            }
        }

        return seen;
    }
}
