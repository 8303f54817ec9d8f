using System.Numerics;

namespace Milena.Platform;

/// <summary>
/// Free arrays in sizes that are powers of two, shared by all threads. Frees those that stay unused. Thread-safe.
/// </summary>
/// <param name="maxBytes">
/// The limit of all free arrays together. Threads that return arrays at the same moment may pass it by one each.
/// </param>
internal sealed class MediumBuffers(long maxBytes, TimeProvider time)
{
    public static readonly TimeSpan TrimInterval = TimeSpan.FromSeconds(30);

    /// <summary>By the binary logarithm of the length.</summary>
    private readonly SizeClass[] _classes = [.. Enumerable.Range(0, 31).Select(_ => new SizeClass())];
    private long _freeBytes;
    private bool _isTrimScheduled;

    public long FreeBytes => Volatile.Read(ref _freeBytes);

    public byte[] Rent(int minimumLength)
    {
        var length = (int)BitOperations.RoundUpToPowerOf2((uint)minimumLength);
        if (_classes[int.Log2(length)].TryTake() is not { } array)
        {
            return GC.AllocateUninitializedArray<byte>(length);
        }

        Interlocked.Add(ref _freeBytes, -array.Length);
        return array;
    }

    public void Return(byte[] array)
    {
        if (FreeBytes + array.Length > maxBytes)
        {
            return;
        }

        _classes[int.Log2(array.Length)].Add(array);
        Interlocked.Add(ref _freeBytes, array.Length);
        ScheduleTrim();
    }

    private void ScheduleTrim()
    {
        if (Volatile.Read(ref _isTrimScheduled))
        {
            return;
        }

        var wasScheduled = Interlocked.Exchange(ref _isTrimScheduled, true);
        if (!wasScheduled)
        {
            // Without the caller's execution context, which would keep its request alive.
            Task.Delay(TrimInterval, time).ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(TrimUnused);
        }
    }

    private void TrimUnused()
    {
        Interlocked.Exchange(ref _isTrimScheduled, false);
        foreach (var sizeClass in _classes)
        {
            Interlocked.Add(ref _freeBytes, -sizeClass.DropUnused());
        }

        if (FreeBytes > 0)
        {
            ScheduleTrim();
        }
    }

    private sealed class SizeClass
    {
        private readonly Lock _gate = new();
        private readonly Stack<byte[]> _free = new();

        /// <summary>The lowest count since the last trim. So many arrays were not needed.</summary>
        private int _unused;

        public byte[]? TryTake()
        {
            lock (_gate)
            {
                _free.TryPop(out var array);
                _unused = Math.Min(_unused, _free.Count);
                return array;
            }
        }

        public void Add(byte[] array)
        {
            lock (_gate)
            {
                _free.Push(array);
            }
        }

        /// <returns>The bytes that were dropped.</returns>
        public long DropUnused()
        {
            lock (_gate)
            {
                var bytes = 0L;
                for (var i = 0; i < _unused; i++)
                {
                    bytes += _free.Pop().Length;
                }

                _unused = _free.Count;
                return bytes;
            }
        }
    }
}
