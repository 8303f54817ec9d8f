namespace Milena.Operations.Schemas;

/// <summary>One row of a side-by-side diff.</summary>
/// <param name="Old">
/// The zero-based line number in the old text; null for an added line.
/// </param>
/// <param name="New">The zero-based line number in the new text; null for a removed line.</param>
/// <param name="IsSame">True if the line is unchanged.</param>
public readonly record struct ComparedLine(int? Old, int? New, bool IsSame);

/// <summary>Computes a side-by-side diff of two texts, in which common lines are aligned.</summary>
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
        lines.AddRange(Enumerable.Range(0, prefixLength).Select(line => new ComparedLine(line, line, IsSame: true)));
        AlignDifferingLines(
            lines, old, now, (prefixLength, old.Count - suffixLength), (prefixLength, now.Count - suffixLength));
        lines.AddRange(
            Enumerable.Range(0, suffixLength)
                .Select(
                    line => new ComparedLine(
                        old.Count - suffixLength + line, now.Count - suffixLength + line, IsSame: true)));
        return lines;
    }

    private static void AlignDifferingLines(
        List<ComparedLine> lines,
        IReadOnlyList<string> oldLines,
        IReadOnlyList<string> newLines,
        (int From, int To) left,
        (int From, int To) right)
    {
        var height = left.To - left.From;
        var width = right.To - right.From;
        var fitsInMemory = (long)(height + 1) * (width + 1) <= MaxPairs;
        var common = fitsInMemory ? MeasureCommonSubsequences(oldLines, newLines, left, right) : null;

        var removed = new Queue<int>();
        var added = new Queue<int>();
        var i = 0;
        var j = 0;
        while (i < height || j < width)
        {
            if (common is not null && IsSameLine())
            {
                FlushChanges();
                lines.Add(new ComparedLine(left.From + i, right.From + j, IsSame: true));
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

        bool IsSameLine() => i < height && j < width && oldLines[left.From + i] == newLines[right.From + j];

        bool IsRemovalNext()
        {
            if (i == height)
            {
                return false;
            }

            return j == width || common is null || common[i + 1, j] >= common[i, j + 1];
        }

        // Pairs removed lines with added lines, so that a changed line appears beside its replacement.
        void FlushChanges()
        {
            while (removed.Count + added.Count > 0)
            {
                int? oldLine = removed.Count > 0 ? removed.Dequeue() : null;
                int? newLine = added.Count > 0 ? added.Dequeue() : null;
                lines.Add(new ComparedLine(oldLine, newLine, IsSame: false));
            }
        }
    }

    /// <returns>At [i, j], the length of the longest common subsequence of the lines from i and from j.</returns>
    private static int[,] MeasureCommonSubsequences(
        IReadOnlyList<string> oldLines,
        IReadOnlyList<string> newLines,
        (int From, int To) left,
        (int From, int To) right)
    {
        var height = left.To - left.From;
        var width = right.To - right.From;
        var common = new int[height + 1, width + 1];
        for (var i = height - 1; i >= 0; i--)
        {
            for (var j = width - 1; j >= 0; j--)
            {
                var isSame = oldLines[left.From + i] == newLines[right.From + j];
                common[i, j] = isSame ? common[i + 1, j + 1] + 1 : Math.Max(common[i + 1, j], common[i, j + 1]);
            }
        }

        return common;
    }
}
