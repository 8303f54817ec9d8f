namespace Milena.Operations.Schemas;

/// <summary>A line of two texts side by side.</summary>
/// <param name="Old">
/// The number of the line in the old text, counted from 0; null where only the new one has it.
/// </param>
/// <param name="New">As <paramref name="Old"/>.</param>
/// <param name="IsSame">False for lines that differ, also where they stand side by side.</param>
public readonly record struct ComparedLine(int? Old, int? New, bool IsSame);

/// <summary>Sets two texts side by side, so that the lines which both have are next to each other.</summary>
public static class LineComparison
{
    /// <summary>
    /// The comparison needs memory for each pair of lines. With more pairs than this, the differing part is shown side
    /// by side without alignment.
    /// </summary>
    private const int MaxPairs = 4_000_000;

    public static IReadOnlyList<ComparedLine> Compare(IReadOnlyList<string> old, IReadOnlyList<string> now)
    {
        var prefixLength = 0;
        while (prefixLength < old.Count && prefixLength < now.Count && old[prefixLength] == now[prefixLength])
        {
            prefixLength++;
        }

        var suffixLength = 0;
        while (suffixLength < old.Count - prefixLength
            && suffixLength < now.Count - prefixLength
            && old[old.Count - 1 - suffixLength] == now[now.Count - 1 - suffixLength])
        {
            suffixLength++;
        }

        var lines = new List<ComparedLine>();
        lines.AddRange(Enumerable.Range(0, prefixLength).Select(line => new ComparedLine(line, line, true)));
        AlignDifferingLines(
            lines, old, now, (prefixLength, old.Count - suffixLength), (prefixLength, now.Count - suffixLength));
        lines.AddRange(
            Enumerable.Range(0, suffixLength)
                .Select(
                    line => new ComparedLine(old.Count - suffixLength + line, now.Count - suffixLength + line, true)));
        return lines;
    }

    private static void AlignDifferingLines(
        List<ComparedLine> lines,
        IReadOnlyList<string> old,
        IReadOnlyList<string> now,
        (int From, int To) left,
        (int From, int To) right)
    {
        var height = left.To - left.From;
        var width = right.To - right.From;
        var fitsInMemory = (long)(height + 1) * (width + 1) <= MaxPairs;
        var common = fitsInMemory ? MeasureCommonSubsequences(old, now, left, right) : null;

        var removed = new Queue<int>();
        var added = new Queue<int>();
        var i = 0;
        var j = 0;
        while (i < height || j < width)
        {
            if (common is not null && IsSameLine())
            {
                FlushChanges();
                lines.Add(new ComparedLine(left.From + i, right.From + j, true));
                i++;
                j++;
            }
            else if (IsRemovalNext())
            {
                removed.Enqueue(left.From + i);
                i++;
            }
            else
            {
                added.Enqueue(right.From + j);
                j++;
            }
        }

        FlushChanges();

        bool IsSameLine() => i < height && j < width && old[left.From + i] == now[right.From + j];

        bool IsRemovalNext()
        {
            if (i == height)
            {
                return false;
            }

            return j == width || common is null || common[i + 1, j] >= common[i, j + 1];
        }

        // A changed line stands beside what it became.
        void FlushChanges()
        {
            while (removed.Count + added.Count > 0)
            {
                int? oldLine = removed.Count > 0 ? removed.Dequeue() : null;
                int? newLine = added.Count > 0 ? added.Dequeue() : null;
                lines.Add(new ComparedLine(oldLine, newLine, false));
            }
        }
    }

    /// <returns>At [i, j], the length of the longest common subsequence of the lines from i and from j.</returns>
    private static int[,] MeasureCommonSubsequences(
        IReadOnlyList<string> old, IReadOnlyList<string> now, (int From, int To) left, (int From, int To) right)
    {
        var height = left.To - left.From;
        var width = right.To - right.From;
        var common = new int[height + 1, width + 1];
        for (var i = height - 1; i >= 0; i--)
        {
            for (var j = width - 1; j >= 0; j--)
            {
                var isSame = old[left.From + i] == now[right.From + j];
                common[i, j] = isSame ? common[i + 1, j + 1] + 1 : Math.Max(common[i + 1, j], common[i, j + 1]);
            }
        }

        return common;
    }
}
