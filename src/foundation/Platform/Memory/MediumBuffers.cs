using System.Numerics;

namespace Milena.Platform;

/// <summary>
/// A thread-safe pool of arrays whose lengths are powers of two. It periodically releases arrays that stay unused.
/// </summary>
/// <param name="maxBytes">
/// The maximum total size of the pooled arrays. Concurrent returns may exceed it by one array per thread.
/// </param>
internal sealed class MediumBuffers(long maxBytes, TimeProvider time)
{
    public static readonly TimeSpan TrimInterval = TimeSpan.FromSeconds(30);

    /// <summary>The pooled arrays, indexed by the base-2 logarithm of their length.</summary>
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
            // UnsafeOnCompleted does not capture the execution context, which would keep the caller's request alive.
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

        /// <summary>
        /// The smallest size of the stack since the last trim: the number of arrays that were never rented.
        /// </summary>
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
