namespace Milena.Operations.Flow;

/// <summary>What a box of the flow stands for.</summary>
public enum FlowKind
{
    /// <summary>Applications that write to topics.</summary>
    Producer,
    Connector,
    Topic,
    Query,
    Group,
}

/// <summary>Something that records pass through, or end at.</summary>
/// <param name="State">As the cluster names it, such as RUNNING; null for topics.</param>
/// <param name="HasFailed">Whether records stop here.</param>
/// <param name="Lag">Records that wait to be read; null where nothing is read.</param>
/// <param name="IsBehind">Whether the lag is more than a few seconds of incoming records.</param>
/// <param name="RecordsPerSecond">What is written into a topic; null where it is not known.</param>
public sealed record FlowBox(
    FlowKind Kind,
    string Name,
    string? State = null,
    bool HasFailed = false,
    long? Lag = null,
    bool IsBehind = false,
    double? RecordsPerSecond = null)
{
    /// <summary>
    /// The number of unnamed producers in this box, which is named after their topics; 0 if brokers do not know. Null for other boxes.
    /// </summary>
    public int? Nameless { get; init; }

    /// <summary>The unique id, such as <c>topic:orders</c>.</summary>
    public string Id { get; } = IdOf(Kind, Name);

    public static string IdOf(FlowKind kind, string name) => $"{kind.ToString().ToLowerInvariant()}:{name}";
}

/// <summary>Records flow from one box to another. Both are given by their ids.</summary>
public sealed record FlowLine(string From, string To);

/// <summary>How records flow through a cluster.</summary>
public sealed record FlowMap(IReadOnlyList<FlowBox> Boxes, IReadOnlyList<FlowLine> Lines)
{
    /// <summary>One box, with everything that its records come from or go to.</summary>
    public FlowMap Around(string id)
    {
        var found = new HashSet<string>(Follow(id, Lines.ToLookup(line => line.From, line => line.To)));
        found.UnionWith(Follow(id, Lines.ToLookup(line => line.To, line => line.From)));
        return Of(found);
    }

    /// <summary>The boxes whose names contain a string, and their neighbours.</summary>
    public FlowMap Search(string text)
    {
        var found = Boxes.Where(box => box.Name.Contains(text, StringComparison.OrdinalIgnoreCase)).Select(box => box.Id).ToHashSet();
        var beside = Lines.Where(line => found.Contains(line.From) || found.Contains(line.To))
            .SelectMany(line => new[] { line.From, line.To })
            .ToList();
        found.UnionWith(beside);
        return Of(found);
    }

    /// <summary>Limits the number of boxes. Keeps failed and lagging boxes first, then those with the greatest lags and rates.</summary>
    public FlowMap Cut(int most) => Boxes.Count <= most
        ? this
        : Of(
            [
                .. Boxes.OrderByDescending(box => box.HasFailed)
                    .ThenByDescending(box => box.IsBehind)
                    .ThenByDescending(box => box.Lag ?? 0)
                    .ThenByDescending(box => box.RecordsPerSecond ?? 0)
                    .Take(most)
                    .Select(box => box.Id)
            ]);

    private FlowMap Of(HashSet<string> ids) =>
        new([.. Boxes.Where(box => ids.Contains(box.Id))], [.. Lines.Where(line => ids.Contains(line.From) && ids.Contains(line.To))]);

    private static HashSet<string> Follow(string start, ILookup<string, string> next)
    {
        var (seen, open) = (new HashSet<string> { start }, new Stack<string>([start]));
        while (open.TryPop(out var id))
        {
            foreach (var one in next[id].Where(seen.Add))
            {
                open.Push(one);
            }
        }

        return seen;
    }
}
