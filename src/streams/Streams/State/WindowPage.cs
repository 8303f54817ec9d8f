using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>The windows of one key within a segment of time.</summary>
/// <remarks>
/// Each window on the disk, big-endian:
/// <code>
/// int64  start of the window
/// int32  length of the value
/// bytes  value
/// </code>
/// </remarks>
internal sealed class WindowPage : IDiskFormat<WindowPage>
{
    public const int HeaderBytes = sizeof(long) + sizeof(int);

    private int _serializedBytes;

    public List<(long StartMs, byte[] Value)> Windows { get; } = new(1);

    public static int SizeOf(WindowPage value) => value._serializedBytes;

    public static byte[] Write(WindowPage value)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(value._serializedBytes);
        var rest = bytes.AsSpan();
        foreach (var (startMs, window) in value.Windows)
        {
            WriteWindow(rest, startMs, window);
            rest = rest[(HeaderBytes + window.Length)..];
        }

        return bytes;
    }

    public static WindowPage Read(byte[] bytes)
    {
        var page = new WindowPage();
        page.AddAll(bytes);
        return page;
    }

    public static void WriteWindow(Span<byte> destination, long startMs, ReadOnlySpan<byte> value)
    {
        BinaryPrimitives.WriteInt64BigEndian(destination, startMs);
        BinaryPrimitives.WriteInt32BigEndian(destination[sizeof(long)..], value.Length);
        value.CopyTo(destination[HeaderBytes..]);
    }

    /// <summary>Parses serialized windows, and adds those that start within an inclusive range to a list.</summary>
    public static void ReadWindows(
        ReadOnlySpan<byte> bytes, long fromMs, long toMs, List<(long StartMs, byte[] Value)> windows)
    {
        while (bytes.Length > 0)
        {
            var startMs = BinaryPrimitives.ReadInt64BigEndian(bytes);
            var end = HeaderBytes + BinaryPrimitives.ReadInt32BigEndian(bytes[sizeof(long)..]);
            if (startMs >= fromMs && startMs <= toMs)
            {
                windows.AddWindow(startMs, bytes[HeaderBytes..end].ToArray());
            }

            bytes = bytes[end..];
        }
    }

    /// <summary>Adds serialized windows, which may be in any order.</summary>
    public void AddAll(ReadOnlySpan<byte> bytes)
    {
        ReadWindows(bytes, long.MinValue, long.MaxValue, Windows);
        _serializedBytes += bytes.Length;
    }

    /// <summary>
    /// Removes the windows that start before a time. Waits until they make up half of the page, because each removal
    /// shifts all remaining windows.
    /// </summary>
    public void Trim(long firstMs)
    {
        if (Windows.Count == 0 || Windows[(Windows.Count - 1) / 2].StartMs >= firstMs)
        {
            return;
        }

        for (var i = 0; i < Windows.Count && Windows[i].StartMs < firstMs; i++)
        {
            _serializedBytes -= HeaderBytes + Windows[i].Value.Length;
        }

        Windows.RemoveBefore(firstMs);
    }

    /// <param name="value">Null removes the window.</param>
    /// <returns>Whether a window was added or removed.</returns>
    public bool Put(long startMs, byte[]? value)
    {
        var count = Windows.Count;
        var index = Windows.IndexOfWindow(startMs);
        if (index >= 0)
        {
            _serializedBytes -= HeaderBytes + Windows[index].Value.Length;
        }

        Windows.PutWindow(startMs, value);
        if (value is not null)
        {
            _serializedBytes += HeaderBytes + value.Length;
        }

        return Windows.Count != count;
    }

    public void Add(long startMs, byte[] value)
    {
        Windows.AddWindow(startMs, value);
        _serializedBytes += HeaderBytes + value.Length;
    }
}
