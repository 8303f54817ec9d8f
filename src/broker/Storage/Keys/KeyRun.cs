using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// One immutable file of a key index: the entries of a range of offsets, sorted by hash and offset. Thread-safe.
/// </summary>
/// <remarks>
/// The file's layout, little-endian:
/// <code>
/// pages      2 KiB each     63 entries (fewer in the last page), and a CRC-32C in the last four bytes
/// fences     8 bytes each   the high 64 bits of a page's first hash, once per Footer.Stride pages; kept in memory
/// footer                    see Footer
/// checksum   4 bytes        CRC-32C of the fences and the footer
/// </code>
/// <para>
/// Reads throw <see cref="KeyRunDamagedException"/>, and <see cref="ObjectDisposedException"/> once the run is
/// replaced.
/// </para>
/// </remarks>
internal sealed class KeyRun : IDisposable
{
    public const string Suffix = ".keys";
    public const int Format = 1;
    public const int PageBytes = 2048;
    public const int PageEntries = (PageBytes / KeyEntry.Size) - 1;

    /// <summary>Bounds the memory of a run to 64 KiB.</summary>
    public const int MaxFences = 8192;

    private const int ScanPages = 32;

    /// <summary>
    /// Hashes are uniform, so interpolation search mostly finds the page at once. Many entries of one key mislead it,
    /// so binary search takes over after this many probes.
    /// </summary>
    private const int MaxInterpolationProbes = 3;

    private readonly Lock _lock = new();
    private readonly LazyFile _file;
    private readonly Footer _footer;
    private readonly ulong[] _fences;

    private KeyRun(LazyFile file, in Footer footer, ulong[] fences)
    {
        _file = file;
        _footer = footer;
        _fences = fences;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    public readonly record struct Footer(int Format, Guid TopicId, KeyRange Range, long Count, long Stride, int Fences);

    public string Path => _file.Path;

    public KeyRange Range => _footer.Range;

    public long Count => _footer.Count;

    private long PageCount => (Count + PageEntries - 1) / PageEntries;

    /// <returns>Null if the file is damaged, of another format, or of another topic.</returns>
    public static KeyRun? TryOpen(IDisk disk, string path, Guid topicId)
    {
        using var file = disk.Open(path, FileOpenMode.Read);
        var length = disk.FileLength(path);
        var footerBytes = Unsafe.SizeOf<Footer>() + sizeof(uint);
        var tail = new byte[Math.Min(length, (MaxFences * sizeof(ulong)) + footerBytes)];
        if (tail.Length < footerBytes || file.Read(length - tail.Length, tail) < tail.Length)
        {
            return null;
        }

        var footer = MemoryMarshal.Read<Footer>(tail.AsSpan(^footerBytes));
        if (footer.Format != Format || footer.TopicId != topicId)
        {
            return null;
        }

        var fencesStart = tail.Length - footerBytes - ((long)footer.Fences * sizeof(ulong));
        if (footer.Fences < 0 || fencesStart < 0)
        {
            return null;
        }

        var trailer = tail.AsSpan((int)fencesStart);
        var storedChecksum = MemoryMarshal.Read<uint>(trailer[^sizeof(uint)..]);
        if (Crc32C.Compute(trailer[..^sizeof(uint)]) != storedChecksum)
        {
            return null;
        }

        var fences = MemoryMarshal.Cast<byte, ulong>(trailer[..^footerBytes]);
        return new KeyRun(new LazyFile(disk, path), footer, [.. fences]);
    }

    /// <summary>The checksum is seeded with the run's range and the page index, to detect a misplaced page.</summary>
    public static uint ComputePageChecksum(ReadOnlySpan<byte> page, in KeyRange range, long index)
    {
        const long GoldenRatioPrime = 0x9E3779B1L;
        var seed = (uint)(index + (range.To * GoldenRatioPrime) + range.From) ^ range.LastCrc;
        return Crc32C.Append(seed, page[..^sizeof(uint)]);
    }

    public KeyEntry? FindLast(KeyHash hash, long below)
    {
        if (Count == 0 || below <= Range.From)
        {
            return null;
        }

        var target = new KeyEntry(hash, below);
        Span<byte> buffer = stackalloc byte[PageBytes];
        var page = FindAndLoadPage(target, buffer);
        var entries = GetPageEntries(page, buffer);
        var index = CountEntriesBefore(entries, target) - 1;
        if (index < 0 || entries[index].Hash != hash)
        {
            return null;
        }

        return entries[index];
    }

    /// <summary>
    /// Adds the entries of a hash from an offset on to a list, ascending, until the list has the given length.
    /// </summary>
    public void Collect(KeyHash hash, long fromOffset, int maxCount, List<KeyEntry> found)
    {
        if (Count == 0 || fromOffset >= Range.To || found.Count >= maxCount)
        {
            return;
        }

        var target = new KeyEntry(hash, fromOffset);
        Span<byte> buffer = stackalloc byte[PageBytes];
        var page = FindAndLoadPage(target, buffer);
        while (true)
        {
            var entries = GetPageEntries(page, buffer);
            foreach (ref readonly var entry in entries[CountEntriesBefore(entries, target)..])
            {
                if (entry.Hash != hash || found.Count >= maxCount)
                {
                    return;
                }

                found.Add(entry);
            }

            page++;
            if (page == PageCount)
            {
                return;
            }

            ReadAndVerifyPages(page, buffer);
        }
    }

    public IEnumerable<KeyEntry> Scan()
    {
        var buffer = new byte[Math.Min(ScanPages, PageCount) * PageBytes];
        for (var index = 0L; index < Count; index++)
        {
            var (page, slot) = Math.DivRem(index, PageEntries);
            var pageInBuffer = page % ScanPages;
            if (slot == 0 && pageInBuffer == 0)
            {
                var pagesToRead = (int)Math.Min(ScanPages, PageCount - page);
                ReadAndVerifyPages(page, buffer.AsSpan(0, pagesToRead * PageBytes));
            }

            var position = (pageInBuffer * PageBytes) + (slot * KeyEntry.Size);
            yield return MemoryMarshal.Read<KeyEntry>(buffer.AsSpan((int)position));
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _file.Dispose();
        }
    }

    private static int CountEntriesBefore(ReadOnlySpan<KeyEntry> entries, in KeyEntry target)
    {
        var low = 0;
        var high = entries.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (entries[middle].IsBefore(target))
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }
        return low;
    }

    /// <summary>How many fences are below a value, or also equal to it.</summary>
    private int CountFences(ulong value, bool includesEqual)
    {
        var low = 0;
        var high = _fences.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            var isCounted = includesEqual ? _fences[middle] <= value : _fences[middle] < value;
            if (isCounted)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }
        return low;
    }

    /// <summary>
    /// Finds the last page that has an entry before the target, or else the first page, and leaves it in the buffer.
    /// </summary>
    private long FindAndLoadPage(in KeyEntry target, Span<byte> buffer)
    {
        var targetHash = target.Hash.High;
        var lowFence = Math.Max(0, CountFences(targetHash, includesEqual: false) - 1);
        var highFence = CountFences(targetHash, includesEqual: true);
        var lowPage = lowFence * _footer.Stride;
        var highPage = Math.Min(PageCount, highFence * _footer.Stride) - 1;
        double lowHash = _fences[lowFence];
        double highHash = highFence < _fences.Length ? _fences[highFence] : ulong.MaxValue;
        var bestPage = lowPage;
        var loadedPage = -1L;
        for (var probe = 0; lowPage <= highPage; probe++)
        {
            var fraction = 0.5;
            if (probe < MaxInterpolationProbes && highHash > lowHash)
            {
                fraction = Math.Clamp((targetHash - lowHash) / (highHash - lowHash), 0, 1);
            }

            loadedPage = Math.Min(highPage, lowPage + (long)(fraction * (highPage - lowPage + 1)));
            ReadAndVerifyPages(loadedPage, buffer);
            var entries = GetPageEntries(loadedPage, buffer);
            if (!entries[0].IsBefore(target))
            {
                highPage = loadedPage - 1;
                highHash = entries[0].Hash.High;
                continue;
            }
            bestPage = loadedPage;
            if (!entries[^1].IsBefore(target))
            {
                break;
            }

            lowPage = loadedPage + 1;
            lowHash = entries[^1].Hash.High;
        }
        if (loadedPage != bestPage)
        {
            ReadAndVerifyPages(bestPage, buffer);
        }

        return bestPage;
    }

    private ReadOnlySpan<KeyEntry> GetPageEntries(long page, ReadOnlySpan<byte> bytes) =>
        MemoryMarshal.Cast<byte, KeyEntry>(bytes)[..(int)Math.Min(PageEntries, Count - (page * PageEntries))];

    private void ReadAndVerifyPages(long firstPage, Span<byte> pages)
    {
        try
        {
            lock (_lock)
            {
                if (_file.Read(firstPage * PageBytes, pages) < pages.Length)
                {
                    throw new KeyRunDamagedException(this, "it ends early");
                }
            }
        }
        catch (IOException error) when (error.IsShortage())
        {
            throw new LogIOException(error.Message, error);
        }
        catch (Exception error) when (error.IsDiskError() && error is not LogIOException)
        {
            throw new KeyRunDamagedException(this, error.Message);
        }
        for (var index = firstPage; !pages.IsEmpty; index++, pages = pages[PageBytes..])
        {
            var page = pages[..PageBytes];
            if (ComputePageChecksum(page, Range, index) != MemoryMarshal.Read<uint>(page[^sizeof(uint)..]))
            {
                throw new KeyRunDamagedException(this, $"the checksum of page {index} does not match");
            }
        }
    }
}

internal sealed class KeyRunDamagedException(KeyRun run, string reason) : Exception(reason)
{
    public KeyRun Run { get; } = run;
}
