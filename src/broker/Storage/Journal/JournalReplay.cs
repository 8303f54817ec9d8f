using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Storage;

/// <summary>Writes the journal's entries back into their segments after a crash, before the logs are opened.</summary>
/// <remarks>
/// The bytes of a key never change, so neither the order of entries matters, nor whether their file was rewound. A
/// replay may be repeated. It syncs nothing: opening a log syncs each segment from its recovery point on.
/// </remarks>
internal sealed class JournalReplay(IDisk disk)
{
    private readonly ConcurrentDictionary<long, JournalMarker> _markers = new();

    public IReadOnlyList<JournalMarker> Markers => [.. _markers.Values.OrderBy(marker => marker.Key)];

    /// <summary>Thread-safe.</summary>
    public void FindMarkers(string folder)
    {
        foreach (var marker in disk.Files(folder).Select(JournalMarker.TryParse).OfType<JournalMarker>())
        {
            _markers[marker.Key] = marker;
        }
    }

    public void Replay(string journalPath)
    {
        if (_markers.IsEmpty || !disk.FileExists(journalPath))
        {
            return;
        }

        var entries = JournalEntry.FindAll(disk.ReadAll(journalPath), _markers.ContainsKey);
        foreach (var segmentEntries in entries.GroupBy(entry => entry.Key))
        {
            // Retention may have deleted the segment.
            var path = _markers[segmentEntries.Key].SegmentPath;
            if (disk.FileExists(path))
            {
                RestoreSegment(path, segmentEntries.OrderBy(entry => entry.Position));
            }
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
                WriteUnlessPresent(file, runPosition, run.Span);
                run.Clear();
                runPosition = entry.Position;
            }

            run.Append(entry.Batches.Span);
        }

        WriteUnlessPresent(file, runPosition, run.Span);
    }

    /// <summary>After a crash of only the process, nothing is missing, and the disk may be full.</summary>
    private static void WriteUnlessPresent(IDiskFile file, int position, ReadOnlySpan<byte> bytes)
    {
        using var buffer = new PooledBytes(bytes.Length);
        var stored = buffer.Free(bytes.Length)[..bytes.Length];
        if (file.Read(position, stored) < bytes.Length || !stored.SequenceEqual(bytes))
        {
            file.Write(position, bytes);
        }
    }
}
