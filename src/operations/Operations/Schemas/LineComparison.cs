namespace Milena.Operations.Schemas;

/// <summary>A line of two texts side by side.</summary>
/// <param name="Old">The number of the line in the old text, counted from 0; null where only the new one has it.</param>
/// <param name="New">As <paramref name="Old"/>.</param>
/// <param name="IsSame">False for lines that differ, also where they stand side by side.</param>
public readonly record struct ComparedLine(int? Old, int? New, bool IsSame);

/// <summary>Sets two texts side by side, so that the lines which both have are next to each other.</summary>
public static class LineComparison
{
    /// <summary>
    /// The comparison needs memory for each pair of lines. With more pairs than this, the differing part is shown side by side without alignment.
    /// </summary>
    private const int MaxPairs = 4_000_000;

    public static IReadOnlyList<ComparedLine> Compare(IReadOnlyList<string> old, IReadOnlyList<string> now)
    {
        var start = 0;
        while (start < old.Count && start < now.Count && old[start] == now[start])
        {
            start++;
        }

        var end = 0;
        while (end < old.Count - start && end < now.Count - start && old[old.Count - 1 - end] == now[now.Count - 1 - end])
        {
            end++;
        }

        var lines = new List<ComparedLine>();
        lines.AddRange(Enumerable.Range(0, start).Select(line => new ComparedLine(line, line, true)));
        AddMiddle(lines, old, now, (start, old.Count - end), (start, now.Count - end));
        lines.AddRange(Enumerable.Range(0, end).Select(line => new ComparedLine(old.Count - end + line, now.Count - end + line, true)));
        return lines;
    }

    private static void AddMiddle(
        List<ComparedLine> lines, IReadOnlyList<string> old, IReadOnlyList<string> now, (int From, int To) left, (int From, int To) right)
    {
        var height = left.To - left.From;
        var width = right.To - right.From;
        // common[i, j] is the length of the longest common subsequence of the lines from i and from j.
        var common = (long)(height + 1) * (width + 1) <= MaxPairs ? new int[height + 1, width + 1] : null;
        for (var i = height - 1; common is not null && i >= 0; i--)
        {
            for (var j = width - 1; j >= 0; j--)
            {
                common[i, j] = old[left.From + i] == now[right.From + j] ? common[i + 1, j + 1] + 1 : Math.Max(common[i + 1, j], common[i, j + 1]);
            }
        }

        var removed = new Queue<int>();
        var added = new Queue<int>();
        for (var (i, j) = (0, 0); i < height || j < width;)
        {
            if (common is not null && i < height && j < width && old[left.From + i] == now[right.From + j])
            {
                Flush();
                lines.Add(new ComparedLine(left.From + i++, right.From + j++, true));
            }
            else if (j == width || (i < height && (common is null || common[i + 1, j] >= common[i, j + 1])))
            {
                removed.Enqueue(left.From + i++);
            }
            else
            {
                added.Enqueue(right.From + j++);
            }
        }

        Flush();

        // A changed line stands beside what it became.
        void Flush()
        {
            while (removed.Count + added.Count > 0)
            {
                lines.Add(
                    new ComparedLine(removed.TryDequeue(out var before) ? before : null, added.TryDequeue(out var after) ? after : null, false));
            }
        }
    }
}
