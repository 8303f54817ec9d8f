using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>Tells the creator of a view when its sources keep it from showing only results that were true.</summary>
/// <remarks>The messages name only what the statement reads, because the user may not see what feeds it.</remarks>
internal sealed class ViewConsistency(Catalog catalog)
{
    public IEnumerable<string> FindWarnings(PlannedView view)
    {
        var sources = view.Sources.DistinctBy(source => source.Topic).ToList();
        foreach (var source in sources.Where(source => ListUpstream(source.Topic).Any(MayShowHalfUpdates)))
        {
            yield return $"{source.Name}, or a view that feeds it, runs in parallel, "
                + "so a read can show half of an update.";
        }

        var cuts = sources.ConvertAll(source => ListTopicsOfCut(source.Topic));
        foreach (var (index, first) in sources.Index())
        {
            foreach (var second in sources.Skip(index + 1).Where(second => HaveCommonOrigin(first, second)))
            {
                if (!cuts.Exists(cut => cut.Contains(first.Topic) && cut.Contains(second.Topic)))
                {
                    yield return $"{first.Name} and {second.Name} come from the same records, and may be at different "
                        + "moments of them. For results that were always true, read a view's sources instead of it.";
                }
            }
        }
    }

    private bool HaveCommonOrigin(Source first, Source second) =>
        ListUpstream(first.Topic).Intersect(ListUpstream(second.Topic)).Any();

    private bool MayShowHalfUpdates(string topic) =>
        FindView(topic) is { Topology.InternalTopics.Count: > 0 };

    private Plan? FindView(string topic) =>
        catalog.Queries.FirstOrDefault(query => query.View is not null && query.Sink.Topic == topic);

    /// <summary>The topic, and all that feed it through views.</summary>
    private HashSet<string> ListUpstream(string topic) => ListTopics(topic, isFollowed: _ => true);

    /// <summary>The topics whose offsets the cuts of a topic name.</summary>
    private HashSet<string> ListTopicsOfCut(string topic) =>
        ListTopics(topic, isFollowed: view => view.Topology.SingleTask is not null);

    private HashSet<string> ListTopics(string last, Func<Plan, bool> isFollowed)
    {
        var found = new HashSet<string>();
        var pending = new Stack<string>([last]);
        while (pending.TryPop(out var topic))
        {
            if (found.Add(topic) && FindView(topic) is { } view && isFollowed(view))
            {
                view.Sources.Select(source => source.Topic).ToList().ForEach(pending.Push);
            }
        }

        return found;
    }
}
