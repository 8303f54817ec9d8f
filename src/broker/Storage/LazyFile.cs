namespace Milena.Storage;

/// <summary>
/// A file that is opened on first use, because most segments are never read again, and closed when more recently used
/// files need descriptors.
/// </summary>
/// <remarks>
/// The file stays open during each operation, and from <see cref="Hold"/> to <see cref="Release"/>. Using a file that
/// is already open takes no lock.
/// </remarks>
/// <param name="keepOpen">False for a file that is rarely used and can be rebuilt: it is closed after each use.</param>
internal sealed class LazyFile(IDisk disk, string path, bool keepOpen = true) : IDiskFile
{
    private const int Closed = -1;
    private readonly Lock _lock = new();
    private readonly Lock _syncLock = new();
    private IDiskFile? _file;
    private int _holders = Closed;
    private volatile bool _wasRecentlyUsed;
    private volatile bool _hasUnsyncedWrites;
    private bool _wasOpenedBefore;
    private bool _disposed;
    private bool _isReopenPrevented;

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
            Release();
        }
    }

    public void Write(long position, ReadOnlySpan<byte> bytes)
    {
        var file = Hold();
        try
        {
            file.Write(position, bytes);
            _hasUnsyncedWrites = true;
        }
        finally
        {
            Release();
        }
    }

    public void SetLength(long length) => RunWithOpenFile(file =>
    {
        file.SetLength(length);
        _hasUnsyncedWrites = true;
    });

    public void Sync() => RunWithOpenFile(file => file.Sync());

    /// <summary>
    /// Syncs the file if this object has written to it since the last call. May run concurrently with the writer.
    /// </summary>
    public void SyncWritten()
    {
        // A second caller must wait too: the bytes are durable only when the first caller's sync ends.
        lock (_syncLock)
        {
            if (!_hasUnsyncedWrites)
            {
                return;
            }

            // Clear the flag before the sync, because the sync may miss concurrent writes.
            _hasUnsyncedWrites = false;
            try
            {
                Sync();
            }
            catch
            {
                _hasUnsyncedWrites = true;
                throw;
            }
        }
    }

    public void Evict(long position, long length) => RunWithOpenFile(file => file.Evict(position, length));

    /// <returns>False also while the file is closed.</returns>
    public bool IsCached(long position, int length)
    {
        if (HoldIfOpen() is not { } file)
        {
            return false;
        }

        try
        {
            return file.IsCached(position, length);
        }
        finally
        {
            Release();
        }
    }

    public long? FindData(long position)
    {
        var file = Hold();
        try
        {
            return file.FindData(position);
        }
        finally
        {
            Release();
        }
    }

    /// <returns>Null also while the file is closed.</returns>
    public FileStamp? ReadStamp()
    {
        if (HoldIfOpen() is not { } file)
        {
            return null;
        }

        try
        {
            return file.ReadStamp();
        }
        finally
        {
            Release();
        }
    }

    /// <summary>Opens the file if it is closed, and keeps it open until <see cref="Release"/>.</summary>
    public IDiskFile Hold() => HoldIfOpen() ?? OpenAndHold();

    /// <summary>Like <see cref="Hold"/>; null if the file is closed.</summary>
    public IDiskFile? HoldIfOpen()
    {
        if (!_wasRecentlyUsed)
        {
            _wasRecentlyUsed = true;
        }

        for (var holders = Volatile.Read(ref _holders); holders >= 0; holders = Volatile.Read(ref _holders))
        {
            if (Interlocked.CompareExchange(ref _holders, holders + 1, holders) == holders)
            {
                return _file!;
            }
        }
        return null;
    }

    public void Release()
    {
        if (Interlocked.Decrement(ref _holders) == 0 && !keepOpen)
        {
            TryClose();
        }
    }

    public bool IsClosed => Volatile.Read(ref _holders) < 0;

    /// <summary>Whether <see cref="PreventReopen"/> was called.</summary>
    public bool IsReopenPrevented => Volatile.Read(ref _isReopenPrevented);

    /// <summary>Closes the file if it is not held and has not been used since the last call.</summary>
    /// <returns>False when it stays open.</returns>
    public bool CloseIfIdle()
    {
        if (!_wasRecentlyUsed)
        {
            return TryClose();
        }

        _wasRecentlyUsed = false;
        return false;
    }

    /// <summary>Renames the file. Readers that have it open can continue.</summary>
    public void Rename(string path)
    {
        lock (_lock)
        {
            if (disk.FileExists(Path))
            {
                disk.MoveFile(Path, path);
            }

            Path = path;
        }
    }

    /// <summary>
    /// Prevents opening the file again, because another log may soon use its path. Readers that have it open can
    /// continue.
    /// </summary>
    public void PreventReopen()
    {
        lock (_lock)
        {
            _isReopenPrevented = true;
        }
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

    private void RunWithOpenFile(Action<IDiskFile> action)
    {
        var file = Hold();
        try
        {
            action(file);
        }
        finally
        {
            Release();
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
                // Another thread has opened the file. It cannot be closed now, because closing needs the lock.
                Interlocked.Increment(ref _holders);
                return _file!;
            }
            if (_isReopenPrevented)
            {
                throw new FileNotFoundException("The log of this file is closed.", Path);
            }

            // A log file that has disappeared since it was first opened is an error. Do not replace it with an empty
            // file.
            var mode = _wasOpenedBefore && keepOpen ? FileOpenMode.Existing : FileOpenMode.ReadWrite;
            file = disk.Open(Path, mode);
            _file = file;
            _wasOpenedBefore = true;
            Volatile.Write(ref _holders, 1);
        }
        if (keepOpen)
        {
            disk.OpenFiles.Add(this);
        }

        return file;
    }

    /// <summary>Closes the file unless it is held.</summary>
    public bool TryClose()
    {
        // Never wait for the lock: the caller may be opening another file, and is closing this one to free a
        // descriptor.
        if (!_lock.TryEnter())
        {
            return false;
        }

        try
        {
            if (Interlocked.CompareExchange(ref _holders, Closed, 0) > 0)
            {
                return false;
            }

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
