using DiffPlex;
using DiffPlex.Chunkers;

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
    /// <summary>Of both texts together. Aligning takes up to the square of it in steps, and cannot be cancelled.</summary>
    private const int MaxAlignedLines = 10_000;

    private static readonly CustomFunctionChunker Lines = new(text => text.Split('\n'));

    public static IReadOnlyList<ComparedLine> Compare(string old, string now)
    {
        if (old.Count('\n') + now.Count('\n') > MaxAlignedLines)
        {
            return CompareByNumber(old.Split('\n'), now.Split('\n'));
        }

        var diff = Differ.Instance.CreateDiffs(old, now, ignoreWhiteSpace: false, ignoreCase: false, Lines);
        var lines = new List<ComparedLine>();
        var oldLine = 0;
        var newLine = 0;
        foreach (var block in diff.DiffBlocks)
        {
            AddSameLinesBefore(block.DeleteStartA);

            // A changed line appears beside its replacement.
            for (var row = 0; row < Math.Max(block.DeleteCountA, block.InsertCountB); row++)
            {
                int? removed = row < block.DeleteCountA ? oldLine + row : null;
                int? added = row < block.InsertCountB ? newLine + row : null;
                lines.Add(new ComparedLine(removed, added, IsSame: false));
            }

            oldLine += block.DeleteCountA;
            newLine += block.InsertCountB;
        }

        AddSameLinesBefore(diff.PiecesOld.Count);
        return lines;

        void AddSameLinesBefore(int oldEnd)
        {
            for (; oldLine < oldEnd; oldLine++, newLine++)
            {
                lines.Add(new ComparedLine(oldLine, newLine, IsSame: true));
            }
        }
    }

    private static List<ComparedLine> CompareByNumber(string[] old, string[] now) =>
    [
        .. Enumerable.Range(0, Math.Max(old.Length, now.Length)).Select(line => new ComparedLine(
            Old: line < old.Length ? line : null,
            New: line < now.Length ? line : null,
            IsSame: old.ElementAtOrDefault(line) == now.ElementAtOrDefault(line))),
    ];
}
