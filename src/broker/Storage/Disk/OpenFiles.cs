namespace Milena.Storage;

/// <summary>The files that the logs on a disk keep open. When there are too many, those that were not used of late are closed until their next use.</summary>
/// <param name="most">Files that are in use stay open beyond it.</param>
public sealed class OpenFiles(int most)
{
    private readonly Lock _lock = new();
    private readonly Queue<LazyFile> _files = new();

    /// <summary>Frees a file descriptor.</summary>
    /// <returns>False when every file is in use.</returns>
    public bool TryCloseOne()
    {
        lock (_lock)
        {
            // Files that were used since they were last looked at get a second chance, so every file may come up twice.
            for (var left = 2 * _files.Count; left > 0; left--)
            {
                var file = _files.Dequeue();
                if (file.IsClosed) continue;
                if (file.CloseIfIdle()) return true;
                _files.Enqueue(file);
            }
            return false;
        }
    }

    internal void Add(LazyFile file)
    {
        lock (_lock)
        {
            _files.Enqueue(file);
            while (_files.Count > most && TryCloseOne())
            {
            }
        }
    }
}
