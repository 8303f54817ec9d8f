using System.Text.RegularExpressions;
using Milena.Model;

namespace Milena.Faults.Mirrors;

/// <summary>
/// Compares the files of a partition in two clusters. Leader epochs and the borders of segments are each cluster's own.
/// </summary>
public static partial class LogComparison
{
    /// <summary>Lists segment files in log order. Their names are fixed-width base offsets.</summary>
    public static IEnumerable<string> SegmentsOf(string folder) =>
        Directory.GetFiles(folder, "*.log").Order(StringComparer.Ordinal);

    /// <summary>
    /// The batches that have offsets from <paramref name="start"/> on, with their leader epochs set to 0.
    /// </summary>
    /// <exception cref="InvalidDataException">A file holds something that is no record batch.</exception>
    public static IEnumerable<(RecordBatchHeader Header, ReadOnlyMemory<byte> Bytes)> BatchesOf(
        string folder, long start)
    {
        foreach (var file in SegmentsOf(folder))
        {
            for (Memory<byte> rest = File.ReadAllBytes(file); !rest.IsEmpty;)
            {
                if (RecordBatchHeader.TryRead(rest.Span, out var header) != ErrorCode.None
                    || header.SizeInBytes > rest.Length)
                {
                    throw new InvalidDataException($"{file}: its last {rest.Length} bytes are no record batch.");
                }

                RecordBatchHeader.SetLeaderEpoch(rest.Span, 0);
                if (header.LastOffset >= start)
                {
                    yield return (header, rest[..header.SizeInBytes]);
                }

                rest = rest[header.SizeInBytes..];
            }
        }
    }

    /// <returns>The first batch that differs in a byte; null where none does.</returns>
    public static string? CompareBatches(string source, string mirror, long start) => FirstDifference(
        BatchesOf(source, start),
        BatchesOf(mirror, start),
        (one, other) => one.Bytes.Span.SequenceEqual(other.Bytes.Span),
        entry => $"{entry.Header}");

    /// <summary>
    /// The lines of <c>kafka-dump-log</c> for batches and records, without leader epochs and positions in files.
    /// </summary>
    /// <param name="starts">The log start offset for the name of each partition's folder.</param>
    public static IEnumerable<string> Comparable(IEnumerable<string> dump, IReadOnlyDictionary<string, long> starts)
    {
        var partition = "";
        var isWanted = false;
        foreach (var line in dump)
        {
            if (line.StartsWith("Dumping ", StringComparison.Ordinal))
            {
                partition = Path.GetFileName(Path.GetDirectoryName(line))!;
                isWanted = false;
            }
            else if (line.StartsWith("baseOffset: ", StringComparison.Ordinal))
            {
                isWanted = long.Parse(line.Split(' ')[3], null) >= starts[partition];
                if (isWanted)
                {
                    yield return $"{partition} {OwnFields().Replace(line, "")}";
                }
            }
            else if (isWanted)
            {
                yield return line;
            }
        }
    }

    /// <returns>Null where both have the same items.</returns>
    public static string? FirstDifference<T>(
        IEnumerable<T> source, IEnumerable<T> mirror, Func<T, T, bool> areEqual, Func<T, string> show)
    {
        using var left = source.GetEnumerator();
        using var right = mirror.GetEnumerator();
        while (true)
        {
            var hasLeft = left.MoveNext();
            var hasRight = right.MoveNext();
            if (!hasLeft && !hasRight)
            {
                return null;
            }

            if (hasLeft != hasRight || !areEqual(left.Current, right.Current))
            {
                var sourceItem = hasLeft ? show(left.Current) : "no more";
                var mirrorItem = hasRight ? show(right.Current) : "no more";
                return $"the source has {sourceItem}; the mirror has {mirrorItem}";
            }
        }
    }

    [GeneratedRegex(@" (partitionLeaderEpoch|position): -?\d+")]
    private static partial Regex OwnFields();
}
