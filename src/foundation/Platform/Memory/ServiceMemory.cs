namespace Milena.Model;

/// <summary>
/// The memory budget of all services above the broker: SQL, Connect, REST proxy, schema registry and console.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A service reserves memory before it allocates it, because a full heap fails whichever thread allocates next, also
/// the broker's.
/// </remarks>
public sealed class ServiceMemory(long maxBytes)
{
    /// <summary>The setting for <see cref="MaxBytes"/>, which errors name.</summary>
    public const string Setting = "milena.services.memory.bytes";

    private long _reservedBytes;

    /// <summary>The largest heap that the machine or the container allows.</summary>
    public static long HeapBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The rest of the heap is for the broker and for uncollected garbage.</summary>
    public static long DefaultMaxBytes => HeapBytes / 3;

    /// <summary>Nodes in one process share a heap, and therefore one budget.</summary>
    public static ServiceMemory OfProcess { get; } = new(DefaultMaxBytes);

    /// <summary>The size of the budget. Lowering it does not revoke reservations.</summary>
    public long MaxBytes { get; set; } = maxBytes;

    /// <summary>
    /// The sum of all reservations. The minimal buffers of producers and consumers may take it above the limit.
    /// </summary>
    public long ReservedBytes => Volatile.Read(ref _reservedBytes);

    /// <summary>
    /// How much buffers may still grow. They leave half of the budget to statements and requests, which cannot make do
    /// with less.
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
