using System.Collections.Concurrent;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>Writes the journal's entries back into their segments after a crash, before the logs are opened.</summary>
/// <remarks>
/// The bytes of a key never change, so neither the order of entries matters, nor whether their file was rewound. A
/// replay may be repeated. It syncs nothing: opening a log syncs each segment from its recovery point on.
/// </remarks>
internal sealed class JournalReplay(IDisk disk)
{
    private readonly ConcurrentQueue<JournalMarker> _markers = new();
    private readonly Dictionary<string, long> _durableOffsets = [];

    public IReadOnlyList<JournalMarker> Markers => [.. _markers.OrderBy(marker => marker.Path, StringComparer.Ordinal)];

    /// <summary>An entry begins where its log was durable, so the last one is a checkpoint of that moment.</summary>
    /// <returns>0 if the folder has no entry.</returns>
    public long GetDurableOffset(string folder) => _durableOffsets.GetValueOrDefault(Path.GetFullPath(folder));

    /// <summary>Thread-safe.</summary>
    public void FindMarkers(string folder)
    {
        foreach (var marker in disk.Files(folder).Select(JournalMarker.TryParse).OfType<JournalMarker>())
        {
            _markers.Enqueue(marker);
        }
    }

    public void Replay(string journalPath)
    {
        if (_markers.IsEmpty || !disk.FileExists(journalPath))
        {
            return;
        }

        // A copy of a partition's folder has the same marker as the original.
        var markersByKey = Markers.ToLookup(marker => marker.Key);
        var entries = JournalEntry.FindAll(disk.ReadAll(journalPath), markersByKey.Contains);
        foreach (var segmentEntries in entries.GroupBy(entry => entry.Key))
        {
            // Retention may have deleted the segment.
            foreach (var marker in markersByKey[segmentEntries.Key].Where(marker => disk.FileExists(marker.SegmentPath)))
            {
                RestoreSegment(marker.SegmentPath, segmentEntries.OrderBy(entry => entry.Position));
                RaiseDurableOffset(marker.Folder, segmentEntries.MaxBy(entry => entry.Position));
            }
        }
    }

    private void RaiseDurableOffset(string folder, JournalEntry entry)
    {
        if (RecordBatchHeader.TryRead(entry.Batches.Span, out var first) == ErrorCode.None)
        {
            _durableOffsets[Path.GetFullPath(folder)] = Math.Max(GetDurableOffset(folder), first.BaseOffset);
        }
    }

    private void RestoreSegment(string path, IEnumerable<JournalEntry> entries)
    {
        using var file = disk.Open(path, FileOpenMode.Existing);
        using var run = new PooledBytes(JournalEntry.MaxBatchBytes);
        var runPosition = 0;
        foreach (var entry in entries)
        {
            if (entry.Position != runPosition + run.Length)
            {
                WriteRun(file, runPosition, run.Span);
                run.Clear();
                runPosition = entry.Position;
            }

            run.Append(entry.Batches.Span);
        }

        WriteRun(file, runPosition, run.Span);
    }

    /// <remarks>Also writes bytes that are there: after a failed sync, only the page cache has them.</remarks>
    private static void WriteRun(IDiskFile file, int position, ReadOnlySpan<byte> bytes)
    {
        try
        {
            file.Write(position, bytes);
        }
        catch (IOException error) when (error.IsShortage())
        {
            // Some file systems need space to overwrite. After a crash of only the process, nothing is missing.
            var stored = new byte[bytes.Length];
            if (file.Read(position, stored) < bytes.Length || !bytes.SequenceEqual(stored))
            {
                throw;
            }
        }
    }
}
