using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// Loads, writes and deletes the runs (sorted index files) of a key index in the log's folder. Every method blocks on
/// the disk.
/// </summary>
/// <remarks>
/// A failure here never fails the log, because the index can be rebuilt. Nothing is changed in the folder of a closed
/// log.
/// </remarks>
internal sealed class KeyFiles(Log log)
{
    private const int PagesPerWrite = 32;

    private LogFolder Folder => log.Segments.Folder;

    private Guid TopicId => log.TopicId ?? Guid.Empty;

    /// <summary>
    /// Durably deletes the runs that reach beyond a log's new end. The log calls it before other records can take those
    /// offsets.
    /// </summary>
    public static void DeleteAbove(IDisk disk, string folder, IEnumerable<string> files, long endOffset)
    {
        var obsoletePaths = files.Where(path => IsRunEndingAbove(path, endOffset)).ToList();
        obsoletePaths.ForEach(disk.DeleteFile);
        if (obsoletePaths.Count > 0)
        {
            disk.SyncFolder(folder);
        }
    }

    /// <summary>Opens the contiguous sequence of runs that matches this log, and deletes all other runs.</summary>
    public KeyRun[] Load()
    {
        var paths = ListRunPaths();
        List<KeyRun> intactRuns = [];
        foreach (var path in paths)
        {
            if (KeyRun.TryOpen(Folder.Disk, path, TopicId) is { } run)
            {
                intactRuns.Add(run);
            }
            else
            {
                StorageEvents.Unreadable(log.Environment.Logger, path);
            }
        }

        // A crash may leave a merged run beside its parts. Of the runs with the same start, take the longest.
        List<KeyRun> chain = [];
        foreach (var run in intactRuns.OrderBy(run => run.Range.From).ThenByDescending(run => run.Range.To))
        {
            var continuesChain = chain.Count == 0 || chain[^1].Range.To == run.Range.From;
            if (continuesChain && MatchesLog(run.Range))
            {
                chain.Add(run);
            }
        }
        foreach (var path in paths.Except(chain.Select(run => run.Path)))
        {
            Delete(path);
        }

        return [.. chain];
    }

    /// <summary>Writes a new run and opens it.</summary>
    /// <param name="sorted">The entries, in the order of <see cref="KeyEntry.IsBefore"/>.</param>
    /// <param name="maxCount">An upper bound of the number of entries.</param>
    /// <param name="truncations">The log's truncation count when the entries were read.</param>
    /// <exception cref="OperationCanceledException">Also if the log was truncated since.</exception>
    public KeyRun Write(
        KeyRange range,
        IEnumerable<KeyEntry> sorted,
        long maxCount,
        int truncations,
        CancellationToken cancellationToken)
    {
        var path = Path.Combine(Folder.FullPath, $"{range.From:D20}-{range.To:D20}{KeyRun.Suffix}");
        var temporaryPath = path + LogFiles.TemporarySuffix;
        try
        {
            using (var file = RunWhileLogIsOpen(() => Folder.Disk.Open(temporaryPath, FileOpenMode.ReadWrite)))
            {
                file.SetLength(0);
                WriteContent(file, range, sorted, maxCount, cancellationToken);
                // Sync the content, because a merge deletes its input runs next. The folder needs no sync, because a
                // missing run is rebuilt.
                file.Sync();
            }
            // The lock ensures that a truncation either is detected here, or runs later and finds the renamed file.
            lock (log.Segments.Lock)
            {
                if (truncations != log.Segments.Truncations)
                {
                    throw new OperationCanceledException("The log was truncated.");
                }

                Folder.ThrowIfUnusable();
                Folder.Disk.MoveFile(temporaryPath, path);
                return KeyRun.TryOpen(Folder.Disk, path, TopicId)
                    ?? throw new IOException($"'{path}' does not hold what was written to it.");
            }
        }
        catch
        {
            Delete(temporaryPath);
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

    public void DeleteAll() => ListRunPaths().ForEach(Delete);

    /// <param name="path">A run's file is named <c>{from}-{to}.keys</c>.</param>
    private static bool IsRunEndingAbove(string path, long offset)
    {
        if (!path.EndsWith(KeyRun.Suffix, StringComparison.Ordinal))
        {
            return false;
        }

        var endText = Path.GetFileNameWithoutExtension(path).Split('-')[^1];
        return long.TryParse(endText, CultureInfo.InvariantCulture, out var runEndOffset) && runEndOffset > offset;
    }

    private List<string> ListRunPaths() =>
        RunWhileLogIsOpen(
            () => Folder.Disk.Files(Folder.FullPath)
                .Where(path => path.EndsWith(KeyRun.Suffix, StringComparison.Ordinal))
                .ToList());

    private void Delete(string path)
    {
        lock (Folder.CloseLock)
        {
            if (!Folder.IsClosed)
            {
                Folder.Disk.DeleteFile(path);
            }
        }
    }

    private T RunWhileLogIsOpen<T>(Func<T> function)
    {
        lock (Folder.CloseLock)
        {
            Folder.ThrowIfUnusable();
            return function();
        }
    }

    /// <summary>Whether the log still has the records from which a run was made.</summary>
    /// <remarks>Kafka truncates a log without <see cref="DeleteAbove"/>.</remarks>
    private bool MatchesLog(in KeyRange range)
    {
        var lastOffset = range.To - 1;
        if (lastOffset < log.LogStartOffset)
        {
            return true;
        }

        if (range.To > log.LogEndOffset || log.LeaderEpochs.EpochOf(lastOffset) != range.LastEpoch)
        {
            return false;
        }

        if (lastOffset < KeyBatches.GetFirstUncompactedOffset(log))
        {
            return true;
        }

        // A single broker that has lost records may write others in the same epoch, so compare the CRC too.
        using var batch = new PooledBytes(RecordBatchHeader.Size);
        var error = KeyBatches.Read(log, new KeyEntry(default, lastOffset), batch);
        if (error == ErrorCode.CorruptMessage)
        {
            return true;
        }

        return RecordBatchHeader.TryRead(batch.Span, out var header) == ErrorCode.None
            && header.LastOffset == lastOffset
            && header.Crc == range.LastCrc;
    }

    private void WriteContent(
        IDiskFile file,
        KeyRange range,
        IEnumerable<KeyEntry> sorted,
        long maxCount,
        CancellationToken cancellationToken)
    {
        // A fence is the first hash of a page. One is kept for every 'stride' pages, as a sparse index of the run.
        var stride = (maxCount / KeyRun.PageEntries / KeyRun.MaxFences) + 1;
        var buffer = new byte[PagesPerWrite * KeyRun.PageBytes];
        List<ulong> fences = [];
        long count = 0;
        long writtenPages = 0;
        foreach (var entry in sorted)
        {
            var (page, slot) = Math.DivRem(count, KeyRun.PageEntries);
            count++;

            var isBufferFull = page == writtenPages + PagesPerWrite;
            if (isBufferFull)
            {
                WritePagesUpTo(page);
            }

            if (slot == 0 && page % stride == 0)
            {
                fences.Add(entry.Hash.High);
            }

            var position = ((page - writtenPages) * KeyRun.PageBytes) + (slot * KeyEntry.Size);
            MemoryMarshal.Write(buffer.AsSpan((int)position), entry);
        }

        var pageCount = (count + KeyRun.PageEntries - 1) / KeyRun.PageEntries;
        WritePagesUpTo(pageCount);

        var footer = new KeyRun.Footer(KeyRun.Format, TopicId, range, count, stride, fences.Count);
        var trailer = CreateTrailer(fences, footer);
        file.Write(writtenPages * KeyRun.PageBytes, trailer);

        void WritePagesUpTo(long endPage)
        {
            cancellationToken.ThrowIfCancellationRequested();
            for (var index = writtenPages; index < endPage; index++)
            {
                var page = buffer.AsSpan((int)(index - writtenPages) * KeyRun.PageBytes, KeyRun.PageBytes);
                MemoryMarshal.Write(page[^sizeof(uint)..], KeyRun.ComputePageChecksum(page, range, index));
            }
            file.Write(
                writtenPages * KeyRun.PageBytes, buffer.AsSpan(0, (int)(endPage - writtenPages) * KeyRun.PageBytes));
            writtenPages = endPage;
        }
    }

    /// <summary>The bytes after the last page: fences, footer and checksum.</summary>
    private static byte[] CreateTrailer(List<ulong> fences, in KeyRun.Footer footer)
    {
        var fenceBytes = fences.Count * sizeof(ulong);
        var trailer = new byte[fenceBytes + Unsafe.SizeOf<KeyRun.Footer>() + sizeof(uint)];
        MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(fences)).CopyTo(trailer);
        MemoryMarshal.Write(trailer.AsSpan(fenceBytes), footer);

        var checksum = Crc32C.Compute(trailer.AsSpan(..^sizeof(uint)));
        MemoryMarshal.Write(trailer.AsSpan(^sizeof(uint)), checksum);
        return trailer;
    }
}
