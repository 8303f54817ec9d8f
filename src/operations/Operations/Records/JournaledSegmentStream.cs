using System.Globalization;
using Milena.Model;

namespace Milena.Operations.Records;

/// <summary>Reads a segment as the broker's next start will restore it from the journal. Changes no file.</summary>
internal sealed class JournaledSegmentStream : Stream
{
    private const string IdentityFile = "meta.properties";

    private readonly FileStream _file;

    /// <summary>The entries that end after the position, in the segment's order.</summary>
    private readonly Queue<JournalEntry> _entries;
    private long _position;

    public JournaledSegmentStream(string path)
    {
        var folder = Path.GetDirectoryName(Path.GetFullPath(path))!;
        var directory = Path.GetDirectoryName(folder) ?? folder;
        var keys = FindMarkerKeys(folder, Path.GetFileName(path));
        var journals = Array.FindAll(JournalNames.GetFilePaths(directory), File.Exists);
        // A broker creates the journal only with its first entry.
        LacksJournal = keys.Count > 0 && journals.Length == 0 && !File.Exists(Path.Combine(directory, IdentityFile));
        var entries = keys.Count > 0 ? journals.SelectMany(journal => ReadEntries(journal, keys)) : [];
        _entries = new Queue<JournalEntry>(entries.OrderBy(entry => entry.Position));
        JournaledEnd = _entries.Select(GetEnd).DefaultIfEmpty().Max();
        _file = OpenShared(path);
    }

    /// <summary>Whether the segment has a marker, and its folder was taken out of its log directory.</summary>
    public bool LacksJournal { get; }

    /// <summary>The position after the journal's last entry; 0 if there is none.</summary>
    public long JournaledEnd { get; }

    public override bool CanRead => true;
    public override bool CanSeek => false;
    public override bool CanWrite => false;
    public override long Length => Math.Max(_file.Length, JournaledEnd);
    public override long Position { get => _position; set => throw new NotSupportedException(); }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        while (_entries.TryPeek(out var passed) && GetEnd(passed) <= _position)
        {
            _entries.Dequeue();
        }

        var count = _entries.TryPeek(out var next) ? ReadUpToEndOf(next, buffer) : ReadFile(buffer);
        _position += count;
        return count;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return ValueTask.FromResult(Read(buffer.Span));
    }

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _file.Dispose();
        }

        base.Dispose(disposing);
    }

    private static long GetEnd(JournalEntry entry) => (long)entry.Position + entry.Batches.Length;

    /// <summary>Shares write access, because a running broker writes to these files.</summary>
    private static FileStream OpenShared(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    private static HashSet<long> FindMarkerKeys(string folder, string segmentName)
    {
        var keys = new HashSet<long>();
        foreach (var path in Directory.EnumerateFiles(folder, "*" + JournalNames.MarkerSuffix))
        {
            if (JournalNames.ParseMarker(path) is { } marker
                && segmentName == string.Create(CultureInfo.InvariantCulture, $"{marker.BaseOffset:D20}.log"))
            {
                keys.Add(marker.Key);
            }
        }

        return keys;
    }

    private static List<JournalEntry> ReadEntries(string journalPath, HashSet<long> keys)
    {
        using var journal = OpenShared(journalPath);
        var bytes = new byte[journal.Length];
        journal.ReadExactly(bytes);
        return JournalEntry.FindAll(bytes, keys.Contains);
    }

    private int ReadUpToEndOf(JournalEntry entry, Span<byte> buffer)
    {
        if (entry.Position <= _position)
        {
            var rest = entry.Batches.Span[(int)(_position - entry.Position)..];
            var count = Math.Min(rest.Length, buffer.Length);
            rest[..count].CopyTo(buffer);
            return count;
        }

        return ReadFile(buffer[..(int)Math.Min(buffer.Length, entry.Position - _position)]);
    }

    private int ReadFile(Span<byte> buffer)
    {
        _file.Position = _position;
        return _file.Read(buffer);
    }
}
