using System.Buffers;

namespace Milena.Platform;

/// <summary>The pool for buffers whose size a peer decides: requests, responses and record batches.</summary>
/// <remarks>
/// .NET's shared pool keeps an array of each size for each thread, and dozens for each core, even while other
/// allocations run out of memory. It is therefore used only for small arrays. Medium arrays have a pool that is limited
/// to a fraction of the heap. Up to <see cref="MaxLargeArrays"/> large arrays are held by weak references, so that the
/// garbage collector can reclaim them.
/// </remarks>
internal static class BytePool
{
    private const int MaxSharedBytes = 16 << 10;
    private const int MaxMediumBytes = 1 << 20;
    private const int MaxLargeArrays = 32;

    private static readonly MediumBuffers Medium = new(maxBytes: ServiceMemory.HeapBytes / 16, TimeProvider.System);
    private static readonly Lock Gate = new();
    private static readonly WeakReference<byte[]?>[] Large =
        [.. Enumerable.Range(0, MaxLargeArrays).Select(_ => new WeakReference<byte[]?>(null))];

    public static byte[] Rent(int minimumLength)
    {
        if (minimumLength <= MaxSharedBytes)
        {
            return ArrayPool<byte>.Shared.Rent(minimumLength);
        }

        if (minimumLength <= MaxMediumBytes)
        {
            return Medium.Rent(minimumLength);
        }

        lock (Gate)
        {
            foreach (var slot in Large)
            {
                // Skip a much larger array: the caller's memory limits would not count the excess.
                if (slot.TryGetTarget(out var array)
                    && array.Length >= minimumLength
                    && array.Length / 2 <= minimumLength)
                {
                    slot.SetTarget(null);
                    return array;
                }
            }
        }

        // Round up to a multiple of MaxMediumBytes, so that the array can be reused for messages of a similar size.
        var steps = ((long)minimumLength + MaxMediumBytes - 1) / MaxMediumBytes;
        return GC.AllocateUninitializedArray<byte>(
            (int)Math.Max(minimumLength, Math.Min(Array.MaxLength, steps * MaxMediumBytes)));
    }

    public static void Return(byte[] array)
    {
        if (array.Length <= MaxSharedBytes)
        {
            ArrayPool<byte>.Shared.Return(array);
            return;
        }

        if (array.Length <= MaxMediumBytes)
        {
            Medium.Return(array);
            return;
        }

        lock (Gate)
        {
            Array.Find(Large, static slot => !slot.TryGetTarget(out _))?.SetTarget(array);
        }
    }
}
