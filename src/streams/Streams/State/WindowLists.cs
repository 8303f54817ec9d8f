namespace Milena.Streams;

/// <summary>Windows of one key, the earliest first.</summary>
internal static class WindowLists
{
    extension(List<(long StartMs, byte[] Value)> windows)
    {
        /// <returns>The index of the last entry with this start. If there is none, the bitwise complement of the insertion index.</returns>
        public int IndexOfWindow(long startMs)
        {
            var count = windows.CountUntil(startMs);
            return count > 0 && windows[count - 1].StartMs == startMs ? count - 1 : ~count;
        }

        /// <param name="value">Null removes the window.</param>
        public void PutWindow(long startMs, byte[]? value)
        {
            var index = windows.IndexOfWindow(startMs);
            if (value is null)
            {
                if (index >= 0)
                {
                    windows.RemoveAt(index);
                }
            }
            else if (index >= 0)
            {
                windows[index] = (startMs, value);
            }
            else
            {
                windows.Insert(~index, (startMs, value));
            }
        }

        /// <summary>Adds a value behind those that its time has already.</summary>
        public void AddWindow(long startMs, byte[] value) => windows.Insert(windows.CountUntil(startMs), (startMs, value));

        public void RemoveBefore(long startMs)
        {
            if (windows.Count > 0 && windows[0].StartMs < startMs)
            {
                windows.RemoveRange(0, windows.CountUntil(startMs - 1));
            }
        }

        /// <summary>Those that begin between two times, both included.</summary>
        public List<(long StartMs, byte[] Value)> Between(long fromMs, long toMs)
        {
            var from = windows.CountUntil(fromMs - 1);
            return windows.GetRange(from, windows.CountUntil(toMs) - from);
        }

        /// <summary>How many begin at that time or before.</summary>
        private int CountUntil(long startMs)
        {
            // Probe the last window first, because most records belong to it.
            var first = 0;
            var end = windows.Count;
            for (var next = end - 1; first < end; next = first + ((end - first) / 2))
            {
                (first, end) = windows[next].StartMs <= startMs ? (next + 1, end) : (first, next);
            }

            return first;
        }
    }
}

/// <summary>Orders by time, then by key bytes. A null key sorts last.</summary>
internal sealed class WindowOrder : IComparer<(long StartMs, byte[]? Key)>
{
    public static WindowOrder Instance { get; } = new();

    public int Compare((long StartMs, byte[]? Key) x, (long StartMs, byte[]? Key) y) =>
        x.StartMs != y.StartMs ? x.StartMs.CompareTo(y.StartMs)
        : x.Key is null || y.Key is null ? (x.Key is null).CompareTo(y.Key is null)
        : x.Key.AsSpan().SequenceCompareTo(y.Key);
}
