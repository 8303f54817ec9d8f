using Milena.Model;

namespace Milena.Storage;

/// <summary>How far the journal of a crashed directory continues its logs. Reading it changes no file.</summary>
public static class JournaledEnds
{
    /// <returns>For each partition's folder with entries: their end, and the highest producer id in them.</returns>
    public static Dictionary<string, (EpochEnd End, long MaxProducerId)> Read(IDisk disk, string directory)
    {
        var markers = disk.Folders(directory)
            .SelectMany(disk.Files)
            .Select(JournalMarker.TryParse)
            .OfType<JournalMarker>()
            .ToLookup(marker => marker.Key);
        var entries = Journal.GetFilePaths(directory)
            .Where(disk.FileExists)
            .SelectMany(path => JournalEntry.FindAll(disk.ReadAll(path), markers.Contains));
        var ends = new Dictionary<string, (EpochEnd End, long MaxProducerId)>();
        foreach (var entry in entries)
        {
            foreach (var marker in markers[entry.Key])
            {
                var known = ends.GetValueOrDefault(marker.Folder, (EpochEnd.Unknown, -1));
                ends[marker.Folder] = Extend(known, entry.Batches.Span);
            }
        }

        return ends;
    }

    private static (EpochEnd End, long MaxProducerId) Extend(
        (EpochEnd End, long MaxProducerId) known, ReadOnlySpan<byte> batches)
    {
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None)
        {
            if (header.NextOffset > known.End.EndOffset)
            {
                known.End = new EpochEnd(header.LeaderEpoch, header.NextOffset);
            }

            known.MaxProducerId = Math.Max(known.MaxProducerId, header.ProducerId);
            batches = batches[Math.Min(header.SizeInBytes, batches.Length)..];
        }

        return known;
    }
}
