using Milena.Client;

namespace Milena.Streams;

/// <summary>How tied rows, which compare equal, are ranked.</summary>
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
/// <param name="ShowsRanks">Whether results include the rank. If false, a change of rank alone emits nothing.</param>
internal sealed record TopRule<T>(IComparer<T> Order, long Limit, Ranking Ranking, bool ShowsRanks);

/// <summary>Emits the top rows of each group. Rows beyond the limit are stored only if rows can be removed.</summary>
internal sealed class TopRows<T, TResult>(
    RowOutput<TResult> output,
    string store,
    GroupKey<T> key,
    ISerde<T> rows,
    bool isAppendOnly,
    TopRule<T> rule,
    Func<T, long, TResult> select)
    : GroupedStep<T, TopRows<T, TResult>.Group, TResult>(output, store, key)
{
    /// <summary>Above this limit, a sorted list of candidates is slower than the tree.</summary>
    private const int MaxCandidateLimit = 256;

    private const int CandidatesPerSizeSample = 16;
    private const int CandidateOverheadBytes = 128;

    private readonly SerdeBytes<T> _rows = new(rows, "relation", isKey: false);
    private readonly List<Ranked> _added = [];

    /// <summary>Whether new rows compete before they enter the tree, so that only the winners are serialized.</summary>
    private readonly bool _holdsCandidates =
        isAppendOnly && rule is { Limit: > 0 and <= MaxCandidateLimit, Ranking: not Ranking.DenseRank };

    private long _heldCandidateCount;
    private long _sampledRowBytes;

    protected override Group Load(byte[] prefix, T first)
    {
        var tree = new RowTree<T>(Store, prefix, slot: 0, _rows, rule.Order) { CachesAllPages = true };
        var emitted = RankTopRows(tree, out var fill);
        var lastRow = fill != Fill.BelowLimit && emitted.Count > 0 ? emitted[^1].Row : null;
        return new Group(tree, emitted, lastRow);
    }

    protected override void Apply(Group group, T row, long count)
    {
        // Without removals, a row that sorts after a full result can never enter it.
        if (isAppendOnly && group.Last is { } last && rule.Order.Compare(row, group.Tree.GetRow(last)) > 0)
        {
            return;
        }

        group.IsChanged = true;
        if (_holdsCandidates)
        {
            AddCandidate(group.Candidates, row, count);
        }
        else
        {
            group.Tree.Add(row, count);
        }
    }

    protected override void Save(Group group)
    {
        if (!group.IsChanged)
        {
            return;
        }

        var tree = group.Tree;
        foreach (var (row, count) in group.Candidates)
        {
            tree.Add(row, count);
        }

        var current = RankTopRows(tree, out var fill);
        EmitDifference(tree, group.Emitted, current);
        if (isAppendOnly && fill == Fill.BeyondLimit)
        {
            var rowsBeyondLimit = current.Count == 0 ? tree.ScanFrom() : tree.ScanFrom(current[^1].Row).Skip(1);
            foreach (var row in rowsBeyondLimit.ToList())
            {
                tree.Remove(row);
            }
        }

        tree.Save();
    }

    /// <summary>Inserts a row in order, and drops the candidates that can no longer be within the limit.</summary>
    private void AddCandidate(List<RowChange<T>> candidates, T row, long count)
    {
        var limit = (int)rule.Limit;
        var index = CountRowsUpTo(candidates, row);
        var oldCount = candidates.Count;
        candidates.Insert(index, new RowChange<T>(row, count));

        // Rows that tie with the last one within the limit stay, because their bytes or their common rank decide.
        while (candidates.Count > limit && rule.Order.Compare(candidates[^1].Row, candidates[limit - 1].Row) > 0)
        {
            candidates.RemoveAt(candidates.Count - 1);
        }

        if (candidates.Count > oldCount)
        {
            Store.CachedBytes += EstimateCandidateBytes(row);
        }
    }

    /// <returns>The number of candidates that sort before the row or tie with it.</returns>
    private int CountRowsUpTo(List<RowChange<T>> candidates, T row)
    {
        var low = 0;
        var high = candidates.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (rule.Order.Compare(candidates[middle].Row, row) <= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    private long EstimateCandidateBytes(T row)
    {
        if (_heldCandidateCount % CandidatesPerSizeSample == 0)
        {
            using var bytes = _rows.Write(row);
            _sampledRowBytes = bytes.Span.Length;
        }

        _heldCandidateCount++;
        return CandidateOverheadBytes + (2 * _sampledRowBytes);
    }

    private List<Ranked> RankTopRows(RowTree<T> tree, out Fill fill)
    {
        var ranked = new List<Ranked>();
        var precedingRows = 0L;
        var rank = 0L;
        foreach (var row in tree.ScanFrom())
        {
            var sharesPreviousRank = rule.Ranking != Ranking.RowNumber
                && ranked.Count > 0
                && rule.Order.Compare(tree.GetRow(ranked[^1].Row), tree.GetRow(row)) == 0;
            if (!sharesPreviousRank)
            {
                rank = rule.Ranking == Ranking.DenseRank ? rank + 1 : precedingRows + 1;
            }

            if (rank > rule.Limit)
            {
                fill = Fill.BeyondLimit;
                return ranked;
            }

            var copies = rule.Ranking == Ranking.RowNumber
                ? Math.Min(row.Count, rule.Limit - precedingRows)
                : row.Count;
            if (!rule.ShowsRanks)
            {
                ranked.Add(new Ranked(row, Rank: 0, copies));
            }
            else if (rule.Ranking == Ranking.RowNumber)
            {
                for (var copy = 0L; copy < copies; copy++)
                {
                    ranked.Add(new Ranked(row, rank + copy, Count: 1));
                }
            }
            else
            {
                ranked.Add(new Ranked(row, rank, copies));
            }

            precedingRows += row.Count;
        }

        var usedRanks = rule.Ranking == Ranking.DenseRank ? rank : precedingRows;
        fill = usedRanks >= rule.Limit ? Fill.AtLimit : Fill.BelowLimit;
        return ranked;
    }

    /// <summary>
    /// Emits the difference between two results, which are both sorted by row and rank. Removals are emitted before
    /// additions, so that a rank is free before another row gets it.
    /// </summary>
    private void EmitDifference(RowTree<T> tree, List<Ranked> old, List<Ranked> current)
    {
        _added.Clear();
        var oldIndex = 0;
        var currentIndex = 0;
        while (oldIndex < old.Count || currentIndex < current.Count)
        {
            var comparison = CompareNextEntries();
            var change = comparison <= 0 ? old[oldIndex] : current[currentIndex];
            var count = 0L;
            if (comparison >= 0)
            {
                count += current[currentIndex].Count;
                currentIndex++;
            }

            if (comparison <= 0)
            {
                count -= old[oldIndex].Count;
                oldIndex++;
            }

            if (count < 0)
            {
                Output.Change(select(tree.GetRow(change.Row), change.Rank), count);
            }
            else if (count > 0)
            {
                _added.Add(change with { Count = count });
            }
        }

        foreach (var change in _added)
        {
            Output.Change(select(tree.GetRow(change.Row), change.Rank), change.Count);
        }

        // Negative if the old list's entry comes first. An exhausted list comes last.
        int CompareNextEntries()
        {
            if (oldIndex == old.Count)
            {
                return 1;
            }

            if (currentIndex == current.Count)
            {
                return -1;
            }

            var byRow = tree.Compare(old[oldIndex].Row, current[currentIndex].Row);
            return byRow != 0 ? byRow : old[oldIndex].Rank.CompareTo(current[currentIndex].Rank);
        }
    }

    /// <summary>How far the rows of a tree reach.</summary>
    private enum Fill
    {
        BelowLimit,

        /// <summary>A further row that sorts after the result would be left out.</summary>
        AtLimit,

        /// <summary>The tree has rows that are not in the result.</summary>
        BeyondLimit,
    }

    internal readonly record struct Ranked(StoredRow<T> Row, long Rank, long Count);

    /// <param name="Last">The last row of the result; null until the result has reached the limit.</param>
    internal sealed record Group(RowTree<T> Tree, List<Ranked> Emitted, StoredRow<T>? Last)
    {
        public bool IsChanged { get; set; }

        /// <summary>The new rows that are not in the tree yet, in order.</summary>
        public List<RowChange<T>> Candidates { get; } = [];
    }
}
