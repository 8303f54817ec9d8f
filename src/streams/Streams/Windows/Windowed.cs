using System.Buffers;
using System.Buffers.Binary;
using Milena.Client;

namespace Milena.Streams;

/// <summary>A time range. The end is exclusive, except for sliding windows and sessions.</summary>
public readonly record struct Window
{
    /// <summary>Creates a window. Both times are cut to whole milliseconds.</summary>
    public Window(DateTimeOffset start, DateTimeOffset end)
        : this(start.ToUnixTimeMilliseconds(), end.ToUnixTimeMilliseconds())
    {
    }

    internal Window(long startMs, long endMs)
    {
        StartMs = startMs;
        EndMs = endMs;
    }

    /// <summary>The first moment of the window, in UTC.</summary>
    public DateTimeOffset Start => ToClampedTime(StartMs);

    /// <summary><see cref="DateTimeOffset.MaxValue"/> for no end.</summary>
    public DateTimeOffset End => ToClampedTime(EndMs);

    internal long StartMs { get; }

    internal long EndMs { get; }

    /// <summary>The start and the end in ISO 8601.</summary>
    public override string ToString() => $"[{Start:O}, {End:O})";

    /// <summary>Clamps the time, because a window may end after <see cref="DateTimeOffset.MaxValue"/>.</summary>
    private static DateTimeOffset ToClampedTime(long timeMs)
    {
        if (timeMs > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
        {
            return DateTimeOffset.MaxValue;
        }

        return DateTimeOffset.FromUnixTimeMilliseconds(timeMs);
    }
}

/// <summary>A key within a window.</summary>
public readonly record struct Windowed<TKey>(TKey Key, Window Window) : IWindowed;

/// <summary>Gives access to the window of a <see cref="Windowed{TKey}"/> without knowing its key type.</summary>
internal interface IWindowed
{
    Window Window { get; }
}

/// <summary>A serde for windowed keys that can also write just the key, without its window.</summary>
internal interface IWindowedKeys<in TKey>
{
    void WriteKey(TKey value, IBufferWriter<byte> destination);
}

/// <summary>
/// Writes a key and the beginning of its window, as Kafka Streams does. The end follows from the size of the windows.
/// </summary>
/// <param name="size">
/// The window size. Pass the time difference for sliding windows, and <see cref="TimeSpan.MaxValue"/> for unlimited
/// ones.
/// </param>
public sealed class TimeWindowedSerde<TKey>(ISerde<TKey> keys, TimeSpan size)
    : ISerde<Windowed<TKey>>, IWindowedKeys<Windowed<TKey>>
{
    private readonly SerdeBytes<TKey> _keys = new(keys, "", isKey: true);

    /// <inheritdoc/>
    public void Write(Windowed<TKey> value, IBufferWriter<byte> destination)
    {
        _keys.WriteTo(value.Key, destination);
        BinaryPrimitives.WriteInt64BigEndian(destination.GetSpan(sizeof(long)), value.Window.StartMs);
        destination.Advance(sizeof(long));
    }

    void IWindowedKeys<Windowed<TKey>>.WriteKey(Windowed<TKey> value, IBufferWriter<byte> destination) =>
        _keys.WriteTo(value.Key, destination);

    /// <summary>Reads a key and its window.</summary>
    /// <exception cref="FormatException">The bytes are too few to hold a window.</exception>
    public Windowed<TKey> Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < sizeof(long))
        {
            throw new FormatException(
                $"A key with a window has at least {sizeof(long)} bytes, and this one has {bytes.Length}.");
        }

        var start = BinaryPrimitives.ReadInt64BigEndian(bytes[^sizeof(long)..]);
        return new Windowed<TKey>(
            _keys.Read(bytes[..^sizeof(long)]), new Window(start, Milliseconds.Add(start, Milliseconds.Of(size))));
    }
}

/// <summary>Writes a key with the end and the beginning of its session, as Kafka Streams does.</summary>
public sealed class SessionWindowedSerde<TKey>(ISerde<TKey> keys)
    : ISerde<Windowed<TKey>>, IWindowedKeys<Windowed<TKey>>
{
    private const int WindowBytes = 2 * sizeof(long);

    private readonly SerdeBytes<TKey> _keys = new(keys, "", isKey: true);

    /// <inheritdoc/>
    public void Write(Windowed<TKey> value, IBufferWriter<byte> destination)
    {
        _keys.WriteTo(value.Key, destination);
        var window = destination.GetSpan(WindowBytes);
        BinaryPrimitives.WriteInt64BigEndian(window, value.Window.EndMs);
        BinaryPrimitives.WriteInt64BigEndian(window[sizeof(long)..], value.Window.StartMs);
        destination.Advance(WindowBytes);
    }

    void IWindowedKeys<Windowed<TKey>>.WriteKey(Windowed<TKey> value, IBufferWriter<byte> destination) =>
        _keys.WriteTo(value.Key, destination);

    /// <summary>Reads a key and its window.</summary>
    /// <exception cref="FormatException">The bytes are too few to hold a window.</exception>
    public Windowed<TKey> Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < WindowBytes)
        {
            throw new FormatException(
                $"A key with a session has at least {WindowBytes} bytes, and this one has {bytes.Length}.");
        }

        var window = bytes[^WindowBytes..];
        var endMs = BinaryPrimitives.ReadInt64BigEndian(window);
        var startMs = BinaryPrimitives.ReadInt64BigEndian(window[sizeof(long)..]);
        return new Windowed<TKey>(_keys.Read(bytes[..^WindowBytes]), new Window(startMs, endMs));
    }
}
