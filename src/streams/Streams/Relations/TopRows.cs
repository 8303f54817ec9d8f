using Milena.Client;

namespace Milena.Streams;

/// <summary>How rows that sort alike are ranked.</summary>
public enum Ranking
{
    /// <summary>Each gets a rank of its own: 1, 2, 3.</summary>
    RowNumber,

    /// <summary>They share a rank, and the next one is skipped: 1, 1, 3.</summary>
    Rank,

    /// <summary>They share a rank, and none is skipped: 1, 1, 2.</summary>
    DenseRank,
}

/// <param name="Limit">The highest rank that is in the result.</param>
/// <param name="ShowsRanks">If not, a row that stays among the first causes no change when its rank does.</param>
internal sealed record TopRule<T>(IComparer<T> Order, long Limit, Ranking Ranking, bool ShowsRanks);

/// <summary>The first rows of each group. It keeps the others only if rows can be removed.</summary>
internal sealed class TopRows<T, TResult>(
    RowOutput<TResult> output, string store, GroupKey<T> key, ISerde<T> rows, bool isAppendOnly, TopRule<T> rule, Func<T, long, TResult> select)
    : GroupedStep<T, TopRows<T, TResult>.Group, TResult>(output, store, key)
{
    private readonly SerdeBytes<T> _rows = new(rows, "relation", isKey: false);
    private readonly List<Ranked> _added = [];

    protected override Group Load(byte[] prefix, T first)
    {
        var tree = new RowTree<T>(Store, prefix, 0, _rows, rule.Order) { CachesAll = true };
        var emitted = Rank(tree, out var isFull);
        return new Group(tree, emitted, isFull && emitted.Count > 0 ? emitted[^1].Row : null);
    }

    protected override void Apply(Group group, T row, long count)
    {
        if (!isAppendOnly || group.Last is not { } last || rule.Order.Compare(row, group.Tree.RowOf(last)) <= 0)
        {
            group.Tree.Add(row, count);
            group.IsChanged = true;
        }
    }

    protected override void Save(Group group)
    {
        if (!group.IsChanged)
        {
            return;
        }

        var tree = group.Tree;
        var current = Rank(group.Tree, out var isFull);
        EmitDifference(tree, group.Emitted, current);
        if (isAppendOnly && isFull)
        {
            foreach (var surplus in current.Count == 0 ? [.. tree.From()] : tree.From(current[^1].Row).Skip(1).ToList())
            {
                tree.Remove(surplus);
            }
        }

        tree.Save();
    }

    /// <param name="isFull">Whether a row behind them would be left out.</param>
    private List<Ranked> Rank(RowTree<T> tree, out bool isFull)
    {
        var ranked = new List<Ranked>();
        var before = 0L;
        var rank = 0L;
        foreach (var row in tree.From())
        {
            if (rule.Ranking == Ranking.RowNumber || ranked.Count == 0 || rule.Order.Compare(tree.RowOf(ranked[^1].Row), tree.RowOf(row)) != 0)
            {
                rank = rule.Ranking == Ranking.DenseRank ? rank + 1 : before + 1;
            }

            if (rank > rule.Limit)
            {
                break;
            }

            var copies = rule.Ranking == Ranking.RowNumber ? Math.Min(row.Count, rule.Limit - before) : row.Count;
            var numbersCopies = rule is { ShowsRanks: true, Ranking: Ranking.RowNumber };
            for (var copy = 0L; copy < (numbersCopies ? copies : 1); copy++)
            {
                ranked.Add(new Ranked(row, rule.ShowsRanks ? rank + copy : 0, numbersCopies ? 1 : copies));
            }

            before += row.Count;
        }

        isFull = (rule.Ranking == Ranking.DenseRank ? rank : before) >= rule.Limit;
        return ranked;
    }

    /// <summary>Both lists are sorted by row and rank. All removals come first, so no rank is taken twice.</summary>
    private void EmitDifference(RowTree<T> tree, List<Ranked> old, List<Ranked> current)
    {
        _added.Clear();
        for (int i = 0, j = 0; i < old.Count || j < current.Count;)
        {
            var sign = i == old.Count ? 1 : j == current.Count ? -1 : tree.Compare(old[i].Row, current[j].Row);
            sign = sign == 0 ? old[i].Rank.CompareTo(current[j].Rank) : sign;
            var change = sign <= 0 ? old[i] : current[j];
            var count = (sign >= 0 ? current[j++].Count : 0) - (sign <= 0 ? old[i++].Count : 0);
            if (count < 0)
            {
                Output.Change(select(tree.RowOf(change.Row), change.Rank), count);
            }
            else if (count > 0)
            {
                _added.Add(change with { Count = count });
            }
        }

        foreach (var change in _added)
        {
            Output.Change(select(tree.RowOf(change.Row), change.Rank), change.Count);
        }
    }

    internal readonly record struct Ranked(StoredRow<T> Row, long Rank, long Count);

    /// <param name="Last">The last row of a full result; null while any row would be in it.</param>
    internal sealed record Group(RowTree<T> Tree, List<Ranked> Emitted, StoredRow<T>? Last)
    {
        public bool IsChanged { get; set; }
    }
}
