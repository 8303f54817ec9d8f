namespace Milena.Streams;

/// <summary>Operations on the list of one key's windows, which is sorted by start time.</summary>
internal static class WindowLists
{
    extension(List<(long StartMs, byte[] Value)> windows)
    {
        /// <returns>
        /// The index of the last entry with this start. If there is none, the bitwise complement of the insertion
        /// index.
        /// </returns>
        public int IndexOfWindow(long startMs)
        {
            var count = windows.CountUntil(startMs);
            var isFound = count > 0 && windows[count - 1].StartMs == startMs;
            return isFound ? count - 1 : ~count;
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

        /// <summary>Inserts a value after all existing values with the same start time.</summary>
        public void AddWindow(long startMs, byte[] value) =>
            windows.Insert(windows.CountUntil(startMs), (startMs, value));

        public void RemoveBefore(long startMs)
        {
            if (windows.Count > 0 && windows[0].StartMs < startMs)
            {
                windows.RemoveRange(0, windows.CountUntil(startMs - 1));
            }
        }

        /// <summary>Returns the windows that start within an inclusive time range.</summary>
        public List<(long StartMs, byte[] Value)> Between(long fromMs, long toMs)
        {
            var from = windows.CountUntil(fromMs - 1);
            return windows.GetRange(from, windows.CountUntil(toMs) - from);
        }

        /// <summary>Counts the windows that start at or before the given time.</summary>
        private int CountUntil(long startMs)
        {
            // A binary search that probes the last window first, because most records belong to it.
            var low = 0;
            var high = windows.Count;
            var probe = high - 1;
            while (low < high)
            {
                if (windows[probe].StartMs <= startMs)
                {
                    low = probe + 1;
                }
                else
                {
                    high = probe;
                }

                probe = low + ((high - low) / 2);
            }

            return low;
        }
    }
}

/// <summary>Orders by time, then by key bytes. A null key sorts last.</summary>
internal sealed class WindowOrder : IComparer<(long StartMs, byte[]? Key)>
{
    public static WindowOrder Instance { get; } = new();

    public int Compare((long StartMs, byte[]? Key) x, (long StartMs, byte[]? Key) y)
    {
        if (x.StartMs != y.StartMs)
        {
            return x.StartMs.CompareTo(y.StartMs);
        }

        if (x.Key is null || y.Key is null)
        {
            return (x.Key is null).CompareTo(y.Key is null);
        }

        return x.Key.AsSpan().SequenceCompareTo(y.Key);
    }
}
