using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Milena.Model;

namespace Milena.Storage;

/// <summary>Loads, writes and deletes the runs of a key index in the log's folder. Every method blocks on the disk.</summary>
/// <remarks>A failure here never fails the log, because the index can be rebuilt. Nothing is changed in the folder of a closed log.</remarks>
internal sealed class KeyFiles(Log log)
{
    private const int WrittenPages = 32;

    private LogFolder Folder => log.Segments.Folder;

    private Guid TopicId => log.TopicId ?? Guid.Empty;

    /// <summary>Durably deletes the runs that reach beyond a log's new end. The log calls it before other records can take those offsets.</summary>
    public static void DeleteAbove(IDisk disk, string folder, IEnumerable<string> files, long endOffset)
    {
        var above = files.Where(path => path.EndsWith(KeyRun.Suffix, StringComparison.Ordinal)
            && long.TryParse(Path.GetFileNameWithoutExtension(path).Split('-')[^1], CultureInfo.InvariantCulture, out var to)
            && to > endOffset).ToList();
        above.ForEach(disk.DeleteFile);
        if (above.Count > 0) disk.SyncFolder(folder);
    }

    /// <summary>Opens the runs that follow each other and describe this log, and deletes all others.</summary>
    public KeyRun[] Load()
    {
        var paths = Paths();
        List<KeyRun> intact = [];
        foreach (var path in paths)
        {
            if (KeyRun.TryOpen(Folder.Disk, path, TopicId) is { } run) intact.Add(run);
            else StorageEvents.Unreadable(log.Environment.Logger, path);
        }
        // A crash may leave a merged run beside its parts. Of those that begin alike, the longest is taken.
        List<KeyRun> chain = [];
        foreach (var run in intact.OrderBy(run => run.Range.From).ThenByDescending(run => run.Range.To))
        {
            if ((chain.Count == 0 || chain[^1].Range.To == run.Range.From) && Describes(run.Range)) chain.Add(run);
        }
        foreach (var path in paths.Except(chain.Select(run => run.Path))) Delete(path);
        return [.. chain];
    }

    /// <param name="sorted">In the order of <see cref="KeyEntry.IsBefore"/>.</param>
    /// <param name="maxCount">An upper bound of their number.</param>
    /// <param name="truncations">The log's count when the entries were read.</param>
    /// <exception cref="OperationCanceledException">Also if the log was truncated since.</exception>
    public KeyRun Write(KeyRange range, IEnumerable<KeyEntry> sorted, long maxCount, int truncations, CancellationToken cancellationToken)
    {
        var path = Path.Combine(Folder.FullPath, $"{range.From:D20}-{range.To:D20}{KeyRun.Suffix}");
        var temporary = path + LogFiles.TemporarySuffix;
        try
        {
            using (var file = WhileOpen(() => Folder.Disk.Open(temporary, FileOpenMode.ReadWrite)))
            {
                file.SetLength(0);
                WriteContent(file, range, sorted, maxCount, cancellationToken);
                // The parts of a merged run are deleted next. The name needs no sync: a missing run is rebuilt.
                file.Sync();
            }
            // Under this lock, a truncation either sees the file or is seen here.
            lock (log.Segments.Lock)
            {
                if (truncations != log.Segments.Truncations) throw new OperationCanceledException("The log was truncated.");
                Folder.ThrowIfUnusable();
                Folder.Disk.MoveFile(temporary, path);
                return KeyRun.TryOpen(Folder.Disk, path, TopicId) ?? throw new IOException($"'{path}' does not hold what was written to it.");
            }
        }
        catch
        {
            Delete(temporary);
            throw;
        }
    }

    public void Delete(IEnumerable<KeyRun> runs)
    {
        foreach (var run in runs)
        {
            run.Dispose();
            Delete(run.Path);
        }
    }

    public void DeleteAll() => Paths().ForEach(Delete);

    private List<string> Paths() =>
        WhileOpen(() => Folder.Disk.Files(Folder.FullPath).Where(path => path.EndsWith(KeyRun.Suffix, StringComparison.Ordinal)).ToList());

    private void Delete(string path)
    {
        lock (Folder.CloseLock)
        {
            if (!Folder.IsClosed) Folder.Disk.DeleteFile(path);
        }
    }

    private T WhileOpen<T>(Func<T> function)
    {
        lock (Folder.CloseLock)
        {
            Folder.ThrowIfUnusable();
            return function();
        }
    }

    /// <summary>Whether the log still has the records from which a run was made.</summary>
    /// <remarks>Kafka and earlier versions truncate a log without <see cref="DeleteAbove"/>.</remarks>
    private bool Describes(in KeyRange range)
    {
        var last = range.To - 1;
        if (last < log.LogStartOffset) return true;
        if (range.To > log.LogEndOffset || log.LeaderEpochs.EpochOf(last) != range.LastEpoch) return false;
        if (last < KeyBatches.UncompactedFrom(log)) return true;
        // A lone broker that has lost records may write others in the same epoch.
        using var batch = new PooledBytes(RecordBatchHeader.Size);
        return KeyBatches.Read(log, new KeyEntry(default, last), batch) == ErrorCode.CorruptMessage
            || (RecordBatchHeader.TryRead(batch.Span, out var header) == ErrorCode.None && (header.LastOffset, header.Crc) == (last, range.LastCrc));
    }

    private void WriteContent(IDiskFile file, KeyRange range, IEnumerable<KeyEntry> sorted, long maxCount, CancellationToken cancellationToken)
    {
        var stride = (maxCount / KeyRun.PageEntries / KeyRun.MaxFences) + 1;
        var buffer = new byte[WrittenPages * KeyRun.PageBytes];
        List<ulong> fences = [];
        long count = 0, writtenPages = 0;
        foreach (var entry in sorted)
        {
            var (page, slot) = Math.DivRem(count++, KeyRun.PageEntries);
            if (page == writtenPages + WrittenPages) WriteUpTo(page);
            if (slot == 0 && page % stride == 0) fences.Add(entry.Hash.High);
            MemoryMarshal.Write(buffer.AsSpan((int)(((page - writtenPages) * KeyRun.PageBytes) + (slot * KeyEntry.Size))), entry);
        }
        WriteUpTo((count + KeyRun.PageEntries - 1) / KeyRun.PageEntries);

        var trailer = new byte[(fences.Count * sizeof(ulong)) + Unsafe.SizeOf<KeyRun.Footer>() + sizeof(uint)];
        MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(fences)).CopyTo(trailer);
        var footer = new KeyRun.Footer(KeyRun.Format, TopicId, range, count, stride, fences.Count);
        MemoryMarshal.Write(trailer.AsSpan(fences.Count * sizeof(ulong)), footer);
        MemoryMarshal.Write(trailer.AsSpan(^sizeof(uint)), Crc32C.Compute(trailer.AsSpan(..^sizeof(uint))));
        file.Write(writtenPages * KeyRun.PageBytes, trailer);

        void WriteUpTo(long pages)
        {
            cancellationToken.ThrowIfCancellationRequested();
            for (var index = writtenPages; index < pages; index++)
            {
                var page = buffer.AsSpan((int)(index - writtenPages) * KeyRun.PageBytes, KeyRun.PageBytes);
                MemoryMarshal.Write(page[^sizeof(uint)..], KeyRun.ChecksumOf(page, range, index));
            }
            file.Write(writtenPages * KeyRun.PageBytes, buffer.AsSpan(0, (int)(pages - writtenPages) * KeyRun.PageBytes));
            writtenPages = pages;
        }
    }
}
