using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// The files that the logs on a disk keep open. If there are too many, files not used recently are closed until their
/// next use.
/// </summary>
/// <param name="max">The limit of open files. It is exceeded if all of them are in use.</param>
public sealed class OpenFiles(int max)
{
    private const int MinSweepCount = 64;

    private readonly Lock _lock = new();
    private readonly Queue<LazyFile> _files = new();

    /// <summary>
    /// The files in <see cref="_files"/>, for fast lookup. A file that its log has closed stays queued, and must not be
    /// queued a second time when it is reopened.
    /// </summary>
    private readonly HashSet<LazyFile> _queued = [];
    private int _sweepThreshold = MinSweepCount;

    /// <summary>Frees a file descriptor.</summary>
    /// <returns>False when every file is in use.</returns>
    public bool TryCloseOne()
    {
        lock (_lock)
        {
            while (TryEvictOneFile(out var wasOpen))
            {
                if (wasOpen)
                {
                    return true;
                }
            }
            return false;
        }
    }

    /// <summary>Closes the files of a folder, except those that are in use at this moment.</summary>
    internal void CloseAllIn(string folder)
    {
        var prefix = folder + Path.DirectorySeparatorChar;
        lock (_lock)
        {
            foreach (var file in _files.Where(file => file.Path.StartsWith(prefix, StringComparison.Ordinal)))
            {
                file.TryClose();
            }
        }
    }

    internal void Add(LazyFile file)
    {
        lock (_lock)
        {
            if (_queued.Add(file))
            {
                _files.Enqueue(file);
            }

            if (_files.Count >= _sweepThreshold)
            {
                RemoveClosedFiles();
            }

            while (_files.Count > max)
            {
                if (!TryEvictOneFile(out _))
                {
                    break;
                }
            }
        }

        // Ignore the result and keep the file open, because logs may use the reserved file descriptors.
        _ = DescriptorReserve.TryRestore(DescriptorReserve.Full);
    }

    // With a high limit, eviction may never remove the files of deleted segments from the queue. Sweeping whenever the
    // queue has doubled costs amortized constant time per file.
    private void RemoveClosedFiles()
    {
        for (var remaining = _files.Count; remaining > 0; remaining--)
        {
            var file = _files.Dequeue();
            if (file.IsClosed)
            {
                _queued.Remove(file);
            }
            else
            {
                _files.Enqueue(file);
            }
        }
        _sweepThreshold = Math.Max(MinSweepCount, 2 * _files.Count);
    }

    private bool TryEvictOneFile(out bool wasOpen)
    {
        // A file that was used since the last check gets a second chance, so each file may be checked twice.
        for (var remainingChecks = 2 * _files.Count; remainingChecks > 0; remainingChecks--)
        {
            var file = _files.Dequeue();
            wasOpen = !file.IsClosed;
            if (!wasOpen || file.CloseIfIdle())
            {
                _queued.Remove(file);
                return true;
            }
            _files.Enqueue(file);
        }
        wasOpen = false;
        return false;
    }
}
