namespace Milena.Storage;

/// <summary>A file that is opened by its first use, since most segments of most partitions are never read again, and closed when others are used more.</summary>
/// <remarks>Each operation holds the file open while it lasts, and so does a reader from <see cref="Hold"/> to <see cref="LetGo"/>. No lock is taken while the file is open.</remarks>
/// <param name="keepOpen">False for what is used seldom and can be rebuilt: it is closed after each use.</param>
internal sealed class LazyFile(IDisk disk, string path, bool keepOpen = true) : IDiskFile
{
    private const int Closed = -1;
    private readonly Lock _lock = new();
    private readonly Lock _syncing = new();
    private IDiskFile? _file;
    private int _holders = Closed;
    private volatile bool _usedOfLate;
    private volatile bool _written;
    private bool _existed;
    private bool _disposed;
    private bool _staysClosed;

    public string Path { get; private set; } = path;

    public int Read(long position, Span<byte> destination)
    {
        var file = Hold();
        try
        {
            return file.Read(position, destination);
        }
        finally
        {
            LetGo();
        }
    }

    public void Write(long position, ReadOnlySpan<byte> bytes)
    {
        var file = Hold();
        try
        {
            file.Write(position, bytes);
            _written = true;
        }
        finally
        {
            LetGo();
        }
    }

    public void SetLength(long length) => Use(file =>
    {
        file.SetLength(length);
        _written = true;
    });

    public void Sync() => Use(file => file.Sync());

    /// <summary>Makes durable what was written here since the last call, if anything. Safe beside the writer.</summary>
    public void SyncWritten()
    {
        // Whoever comes second has to wait, too: the bytes are durable only when the first sync ends.
        lock (_syncing)
        {
            if (!_written) return;
            // Before the sync, which may miss what is written meanwhile.
            _written = false;
            try
            {
                Sync();
            }
            catch
            {
                _written = true;
                throw;
            }
        }
    }

    public void Evict(long position, long length) => Use(file => file.Evict(position, length));

    /// <summary>Opens the file if it is closed, and keeps it open until <see cref="LetGo"/>.</summary>
    public IDiskFile Hold()
    {
        if (!_usedOfLate) _usedOfLate = true;
        for (var holders = Volatile.Read(ref _holders); holders >= 0; holders = Volatile.Read(ref _holders))
        {
            if (Interlocked.CompareExchange(ref _holders, holders + 1, holders) == holders) return _file!;
        }
        return OpenAndHold();
    }

    public void LetGo()
    {
        if (Interlocked.Decrement(ref _holders) == 0 && !keepOpen) TryClose();
    }

    public bool IsClosed => Volatile.Read(ref _holders) < 0;

    /// <summary>Closes the file if nobody holds it and nobody has used it since the last call.</summary>
    /// <returns>False when it stays open.</returns>
    public bool CloseIfIdle()
    {
        if (!_usedOfLate) return TryClose();
        _usedOfLate = false;
        return false;
    }

    /// <summary>Renames the file; whoever has it open keeps reading it.</summary>
    public void Rename(string path)
    {
        lock (_lock)
        {
            if (disk.FileExists(Path)) disk.MoveFile(Path, path);
            Path = path;
        }
    }

    /// <summary>The file is not opened again, since another log may soon have its path. Whoever has it open goes on.</summary>
    public void StayClosed()
    {
        lock (_lock) _staysClosed = true;
    }

    public void Delete()
    {
        Dispose();
        disk.DeleteFile(Path);
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _disposed = true;
            Volatile.Write(ref _holders, Closed);
            _file?.Dispose();
            _file = null;
        }
    }

    private void Use(Action<IDiskFile> action)
    {
        var file = Hold();
        try
        {
            action(file);
        }
        finally
        {
            LetGo();
        }
    }

    private IDiskFile OpenAndHold()
    {
        IDiskFile file;
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (_holders >= 0)
            {
                // Another thread was faster, and whoever closes the file needs the lock.
                Interlocked.Increment(ref _holders);
                return _file!;
            }
            if (_staysClosed) throw new FileNotFoundException("The log of this file is closed.", Path);
            // Records that have gone since the file was first opened are a fault, and not to be replaced by an empty file.
            file = _file = disk.Open(Path, _existed && keepOpen ? FileOpening.Existing : FileOpening.ReadWrite);
            _existed = true;
            Volatile.Write(ref _holders, 1);
        }
        if (keepOpen) disk.OpenFiles.Add(this);
        return file;
    }

    private bool TryClose()
    {
        // Who opens a file may have to close others first, and never waits for one of them.
        if (!_lock.TryEnter()) return false;
        try
        {
            if (Interlocked.CompareExchange(ref _holders, Closed, 0) > 0) return false;
            _file?.Dispose();
            _file = null;
            return true;
        }
        finally
        {
            _lock.Exit();
        }
    }
}
