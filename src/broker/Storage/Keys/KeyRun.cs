using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Milena.Model;

namespace Milena.Storage;

/// <summary>One immutable file of a key index: the entries of a range of offsets, sorted by hash and offset. Thread-safe.</summary>
/// <remarks>
/// Little-endian. Pages of 2 KiB, each with 63 entries (fewer in the last) and a CRC-32C in its last four bytes; then the first 64 bits of every
/// <see cref="Footer.Stride"/>th page, which stay in memory; then the <see cref="Footer"/>, and a CRC-32C of those two.
/// <para>Reads throw <see cref="KeyRunDamagedException"/>, and <see cref="ObjectDisposedException"/> once the run is replaced.</para>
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

    /// <summary>Hashes are uniform, so a guess mostly hits. Many entries of one key mislead it, and bisection takes over.</summary>
    private const int GuessedProbes = 3;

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

    private long Pages => (Count + PageEntries - 1) / PageEntries;

    /// <returns>Null if the file is damaged, of another format, or of another topic.</returns>
    public static KeyRun? TryOpen(IDisk disk, string path, Guid topicId)
    {
        using var file = disk.Open(path, FileOpenMode.Read);
        var length = disk.FileLength(path);
        var footerBytes = Unsafe.SizeOf<Footer>() + sizeof(uint);
        var tail = new byte[Math.Min(length, (MaxFences * sizeof(ulong)) + footerBytes)];
        if (tail.Length < footerBytes || file.Read(length - tail.Length, tail) < tail.Length) return null;
        var footer = MemoryMarshal.Read<Footer>(tail.AsSpan(^footerBytes));
        var start = tail.Length - footerBytes - ((long)footer.Fences * sizeof(ulong));
        if (footer.Format != Format || footer.TopicId != topicId || footer.Fences < 0 || start < 0) return null;
        var trailer = tail.AsSpan((int)start);
        if (Crc32C.Compute(trailer[..^sizeof(uint)]) != MemoryMarshal.Read<uint>(trailer[^sizeof(uint)..])) return null;
        return new KeyRun(new LazyFile(disk, path), footer, [.. MemoryMarshal.Cast<byte, ulong>(trailer[..^footerBytes])]);
    }

    /// <summary>Covers the page's place too, so that a page of another file or position is noticed.</summary>
    public static uint ChecksumOf(ReadOnlySpan<byte> page, in KeyRange range, long index) =>
        Crc32C.Append((uint)(index + (range.To * 0x9E3779B1L) + range.From) ^ range.LastCrc, page[..^sizeof(uint)]);

    public KeyEntry? FindLast(KeyHash hash, long below)
    {
        if (Count == 0 || below <= Range.From) return null;
        var target = new KeyEntry(hash, below);
        Span<byte> buffer = stackalloc byte[PageBytes];
        var entries = EntriesOf(FindPage(target, buffer), buffer);
        var before = CountBefore(entries, target);
        return before > 0 && entries[before - 1].Hash == hash ? entries[before - 1] : null;
    }

    /// <summary>Adds the entries of a hash from an offset on to a list, ascending, until the list has the given length.</summary>
    public void Collect(KeyHash hash, long fromOffset, int maxCount, List<KeyEntry> found)
    {
        if (Count == 0 || fromOffset >= Range.To || found.Count >= maxCount) return;
        var target = new KeyEntry(hash, fromOffset);
        Span<byte> buffer = stackalloc byte[PageBytes];
        for (var page = FindPage(target, buffer); ; Read(page, buffer))
        {
            var entries = EntriesOf(page, buffer);
            foreach (ref readonly var entry in entries[CountBefore(entries, target)..])
            {
                if (entry.Hash != hash || found.Count >= maxCount) return;
                found.Add(entry);
            }
            if (++page == Pages) return;
        }
    }

    public IEnumerable<KeyEntry> Scan()
    {
        var buffer = new byte[Math.Min(ScanPages, Pages) * PageBytes];
        for (var index = 0L; index < Count; index++)
        {
            var (page, slot) = Math.DivRem(index, PageEntries);
            if (slot == 0 && page % ScanPages == 0) Read(page, buffer.AsSpan(0, (int)Math.Min(ScanPages, Pages - page) * PageBytes));
            yield return MemoryMarshal.Read<KeyEntry>(buffer.AsSpan((int)((page % ScanPages * PageBytes) + (slot * KeyEntry.Size))));
        }
    }

    public void Dispose()
    {
        lock (_lock) _file.Dispose();
    }

    private static int CountBefore(ReadOnlySpan<KeyEntry> entries, in KeyEntry target)
    {
        var low = 0;
        var high = entries.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (entries[middle].IsBefore(target)) low = middle + 1;
            else high = middle;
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
            if (_fences[middle] < value || (includesEqual && _fences[middle] == value)) low = middle + 1;
            else high = middle;
        }
        return low;
    }

    /// <summary>Finds the last page that has an entry before the target, or else the first page, and leaves it in the buffer.</summary>
    private long FindPage(in KeyEntry target, Span<byte> buffer)
    {
        var value = target.Hash.High;
        var lowFence = Math.Max(0, CountFences(value, includesEqual: false) - 1);
        var highFence = CountFences(value, includesEqual: true);
        var low = lowFence * _footer.Stride;
        var high = Math.Min(Pages, highFence * _footer.Stride) - 1;
        double lowValue = _fences[lowFence], highValue = highFence < _fences.Length ? _fences[highFence] : ulong.MaxValue;
        var best = low;
        var loaded = -1L;
        for (var probe = 0; low <= high; probe++)
        {
            var share = probe < GuessedProbes && highValue > lowValue ? Math.Clamp((value - lowValue) / (highValue - lowValue), 0, 1) : 0.5;
            loaded = Math.Min(high, low + (long)(share * (high - low + 1)));
            Read(loaded, buffer);
            var entries = EntriesOf(loaded, buffer);
            if (!entries[0].IsBefore(target))
            {
                high = loaded - 1;
                highValue = entries[0].Hash.High;
                continue;
            }
            best = loaded;
            if (!entries[^1].IsBefore(target)) break;
            low = loaded + 1;
            lowValue = entries[^1].Hash.High;
        }
        if (loaded != best) Read(best, buffer);
        return best;
    }

    private ReadOnlySpan<KeyEntry> EntriesOf(long page, ReadOnlySpan<byte> bytes) =>
        MemoryMarshal.Cast<byte, KeyEntry>(bytes)[..(int)Math.Min(PageEntries, Count - (page * PageEntries))];

    private void Read(long firstPage, Span<byte> pages)
    {
        try
        {
            lock (_lock)
            {
                if (_file.Read(firstPage * PageBytes, pages) < pages.Length) throw new KeyRunDamagedException(this, "it ends early");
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
            if (ChecksumOf(page, Range, index) != MemoryMarshal.Read<uint>(page[^sizeof(uint)..]))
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
