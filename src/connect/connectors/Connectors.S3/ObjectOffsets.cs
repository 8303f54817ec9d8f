using System.Buffers.Text;
using System.Globalization;
using System.IO.Compression;

namespace Milena.Connectors.S3;

/// <summary>The offsets of an object's records, relative to the offset in its name.</summary>
/// <remarks>
/// The sink stores them in the object's metadata, as <c>COUNT:LAST</c> or <c>COUNT:LAST:GAPS</c>. GAPS is the Base64url
/// of deflated 7-bit integers: for each gap, the number of records since the previous gap, and the gap's length. It is
/// absent if there is no gap, or if it would not fit. An object thus has bounds for each offset, and mostly equal ones.
/// </remarks>
internal sealed class ObjectOffsets
{
    /// <summary>Only letters: Azure refuses hyphens, and proxies drop headers with underscores.</summary>
    private const string MetadataName = "milenaoffsets";

    /// <summary>S3 allows 2 KB of metadata.</summary>
    private const int MaxGapsLength = 1900;

    /// <summary>Bounds the memory of an open object, and of a reader.</summary>
    private const int MaxGaps = 16_384;

    /// <summary>The index of the first record of each run of consecutive offsets.</summary>
    private readonly List<long> _runIndexes = [0];

    /// <summary>For each run, how many offsets are missing before it.</summary>
    private readonly List<long> _missingBeforeRuns = [0];

    public long Count { get; private set; }

    public long Last { get; private set; } = -1;

    /// <summary>Whether all gaps are known.</summary>
    public bool IsExact => _missingBeforeRuns[^1] == MissingCount;

    private long MissingCount => Last + 1 - Count;

    /// <returns>Null if another sink has written the object, or its metadata is not valid.</returns>
    public static ObjectOffsets? FromMetadata(IReadOnlyDictionary<string, string> metadata)
    {
        if (metadata.GetValueOrDefault(MetadataName)?.Split(':') is not [var countText, var lastText, .. var gaps]
            || !long.TryParse(countText, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            || !long.TryParse(lastText, NumberStyles.None, CultureInfo.InvariantCulture, out var last))
        {
            return null;
        }

        var offsets = new ObjectOffsets { Count = count, Last = last };
        var hasValidGaps = gaps.Length == 0 || offsets.TryReadGaps(gaps[0]);
        return hasValidGaps && count > 0 && offsets.MissingCount >= 0 ? offsets : null;
    }

    /// <param name="offset">0 for the first record, and then ever higher.</param>
    public void Add(long offset)
    {
        if (offset > Last + 1 && _runIndexes.Count <= MaxGaps)
        {
            _runIndexes.Add(Count);
            _missingBeforeRuns.Add(offset - Count);
        }

        Count++;
        Last = offset;
    }

    /// <returns>The lowest and the highest offset that a record can have; null if the sink has written fewer.</returns>
    public (long Min, long Max)? FindBounds(long index)
    {
        if (index >= Count)
        {
            return null;
        }

        if (!IsExact)
        {
            return (index, index + MissingCount);
        }

        var found = _runIndexes.BinarySearch(index);
        var run = found >= 0 ? found : ~found - 1;
        var offset = index + _missingBeforeRuns[run];
        return (offset, offset);
    }

    public Dictionary<string, string> ToMetadata()
    {
        var text = string.Create(CultureInfo.InvariantCulture, $"{Count}:{Last}");
        if (MissingCount > 0 && IsExact && WriteGaps() is { Length: <= MaxGapsLength } gaps)
        {
            text += $":{gaps}";
        }

        return new Dictionary<string, string> { [MetadataName] = text };
    }

    private string WriteGaps()
    {
        using var packed = new MemoryStream();
        using (var deflate = new DeflateStream(packed, CompressionLevel.Optimal, leaveOpen: true))
        using (var writer = new BinaryWriter(new BufferedStream(deflate)))
        {
            for (var run = 1; run < _runIndexes.Count; run++)
            {
                writer.Write7BitEncodedInt64(_runIndexes[run] - _runIndexes[run - 1]);
                writer.Write7BitEncodedInt64(_missingBeforeRuns[run] - _missingBeforeRuns[run - 1]);
            }
        }

        return Base64Url.EncodeToString(packed.ToArray());
    }

    private bool TryReadGaps(string text)
    {
        try
        {
            using var packed = new MemoryStream(Base64Url.DecodeFromChars(text));
            using var reader = new BinaryReader(new DeflateStream(packed, CompressionMode.Decompress));
            while (!IsExact && _runIndexes.Count <= MaxGaps)
            {
                var records = reader.Read7BitEncodedInt64();
                var missing = reader.Read7BitEncodedInt64();
                if (records <= 0 || missing <= 0)
                {
                    return false;
                }

                _runIndexes.Add(_runIndexes[^1] + records);
                _missingBeforeRuns.Add(_missingBeforeRuns[^1] + missing);
            }

            return IsExact && _runIndexes[^1] < Count;
        }
        catch (Exception e) when (e is FormatException or InvalidDataException or EndOfStreamException)
        {
            return false;
        }
    }
}
