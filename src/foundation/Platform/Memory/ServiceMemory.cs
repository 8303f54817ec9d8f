namespace Milena.Platform;

/// <summary>
/// The memory budget of all services above the broker: SQL, Connect, REST proxy, schema registry and console.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A service reserves memory before allocating it. Otherwise it could fill the heap, and the next allocation would fail
/// on an arbitrary thread, possibly one of the broker's.
/// </remarks>
public sealed class ServiceMemory(long maxBytes)
{
    /// <summary>The name of the setting for <see cref="MaxBytes"/>, as quoted in error messages.</summary>
    public const string Setting = "milena.services.memory.bytes";

    private long _reservedBytes;

    /// <summary>The largest heap that the machine or the container allows.</summary>
    public static long HeapBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>A third of the heap. The rest is left for the broker and for uncollected garbage.</summary>
    public static long DefaultMaxBytes => HeapBytes / 3;

    /// <summary>The process-wide budget. Nodes in one process share it, because they share a heap.</summary>
    public static ServiceMemory OfProcess { get; } = new(DefaultMaxBytes);

    /// <summary>The size of the budget. Lowering it does not revoke reservations.</summary>
    public long MaxBytes { get; set; } = maxBytes;

    /// <summary>
    /// The sum of all reservations. It can exceed the budget, because producers and consumers always get a small
    /// buffer.
    /// </summary>
    public long ReservedBytes => Volatile.Read(ref _reservedBytes);

    /// <summary>
    /// The bytes by which buffers may still grow. Buffers stop growing at half the budget. The other half is left for
    /// statements and requests, which fail if they do not get the memory that they need.
    /// </summary>
    internal long SpareBufferBytes => Math.Max(0, (MaxBytes / 2) - ReservedBytes);

    /// <summary>Whether buffers should keep to their minimum.</summary>
    internal bool IsShort => SpareBufferBytes == 0;

    /// <summary>Opens an empty reservation.</summary>
    /// <param name="owner">The subject of the error message, such as "The query".</param>
    public MemoryReservation Open(string owner) => new(this, owner);

    internal bool TryReserve(long bytes)
    {
        while (true)
        {
            var reserved = ReservedBytes;
            if (bytes > 0 && bytes > MaxBytes - reserved)
            {
                return false;
            }

            if (Interlocked.CompareExchange(ref _reservedBytes, reserved + bytes, reserved) == reserved)
            {
                return true;
            }
        }
    }

    internal void Overdraw(long bytes) => Interlocked.Add(ref _reservedBytes, bytes);

    internal void Release(long bytes) => Interlocked.Add(ref _reservedBytes, -bytes);
}
