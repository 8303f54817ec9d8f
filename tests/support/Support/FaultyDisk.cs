using Milena.Storage;

namespace Milena.Support;

public enum DiskOperation
{
    Open,
    Read,
    Write,
    SetLength,
    Sync,
    Move,
    Delete,
}

/// <summary>A disk in memory that fills up, fails, corrupts, and forgets in a crash what was not synced.</summary>
/// <remarks>
/// Names (creations, renames, deletions) are durable at once, unless <see cref="ForgetsNames"/> is set; contents only
/// by a sync of their file.
/// </remarks>
public sealed class FaultyDisk(DiskRules rules) : IDisk
{
    private const int MaxOpenFiles = 1_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, FaultyFile> _files = new(StringComparer.FromComparison(rules.Comparison));
    private readonly HashSet<string> _folders = new(StringComparer.FromComparison(rules.Comparison));
    private readonly HashSet<FaultyFile> _openFiles = [];
    private readonly HashSet<string> _locked = [];
    private readonly Stack<Action> _unsyncedNames = new();
    private int _handles;

    public FaultyDisk()
        : this(DiskRules.Default)
    {
    }

    public OpenFiles OpenFiles { get; set; } = new(MaxOpenFiles);

    /// <summary>
    /// Whether a crash can undo file creations, renames and deletions since the last folder sync. As in a journaling
    /// file system, they are undone from the newest backwards.
    /// </summary>
    public bool ForgetsNames { get; set; }

    /// <summary>How many files are open now.</summary>
    public int Handles => Volatile.Read(ref _handles);

    /// <summary>Throws an exception to fail an operation on a path.</summary>
    public Action<DiskOperation, string>? Fault { get; set; }

    /// <summary>Like <see cref="Fault"/>, for the descriptor with which a folder is listed or synced.</summary>
    public Action<string>? FolderOpened { get; set; }

    /// <summary>From now on nothing in that folder can be made or written, and the rest can.</summary>
    public void FailIn(string folder) => Fault = (operation, path) =>
    {
        if (operation != DiskOperation.Read
            && path.StartsWith(folder + Path.DirectorySeparatorChar, StringComparison.Ordinal))
        {
            throw new IOException("Input/output error.");
        }
    };

    /// <summary>Called with the path, position and length of each range that is evicted from memory.</summary>
    public Action<string, long, long>? Evicted { get; set; }

    /// <summary>Whether files report their bytes as cached. Only then do fetches share their checks.</summary>
    public bool IsAllCached { get; set; }

    /// <summary>Bytes that all files may hold together. A write beyond it stores what fits, then fails.</summary>
    public long CapacityBytes { get; set; } = long.MaxValue;

    public long UsedBytes
    {
        get
        {
            lock (_lock)
            {
                return _files.Values.Sum(file => (long)file.Length);
            }
        }
    }

    public IReadOnlyList<string> AllFiles
    {
        get
        {
            lock (_lock)
            {
                return [.. _files.Keys.Order(StringComparer.Ordinal)];
            }
        }
    }

    /// <summary>
    /// The machine loses power: of each file's unsynced writes a random part survives, the last one perhaps torn. Locks
    /// are gone.
    /// </summary>
    public void Crash(Random random)
    {
        lock (_lock)
        {
            for (var forgotten = random.Next(_unsyncedNames.Count + 1); forgotten > 0; forgotten--)
            {
                _unsyncedNames.Pop()();
            }

            _unsyncedNames.Clear();
            foreach (var file in _files.Values)
            {
                file.Crash(random);
            }

            _locked.Clear();
            _openFiles.Clear();
        }
    }

    /// <summary>What a <see cref="Crash"/> could leave now, with all names. This disk stays as it is.</summary>
    public FaultyDisk CopyAfterCrash(Random random)
    {
        var copy = new FaultyDisk(rules);
        lock (_lock)
        {
            copy._folders.UnionWith(_folders);
            foreach (var (path, file) in _files)
            {
                copy._files.Add(path, file.CopyAfterCrash(random));
            }
        }

        return copy;
    }

    /// <summary>The process is killed: its locks and handles are gone, and its unsynced writes stay.</summary>
    public void ForgetProcess()
    {
        lock (_lock)
        {
            _locked.Clear();
            _openFiles.Clear();
            OpenFiles = new OpenFiles(MaxOpenFiles);
        }
    }

    public void CorruptByte(string path, long position)
    {
        lock (_lock)
        {
            _files[path].Corrupt((int)position);
        }
    }

    public byte[] Content(string path)
    {
        lock (_lock)
        {
            return _files[path].ToArray();
        }
    }

    public void SetContent(string path, byte[] content)
    {
        using var file = Open(path, FileOpenMode.ReadWrite);
        file.SetLength(0);
        file.Write(0, content);
        file.Sync();
    }

    public IDiskFile Open(string path, FileOpenMode opening)
    {
        Fault?.Invoke(DiskOperation.Open, path);
        lock (_lock)
        {
            if (_files.TryGetValue(path, out var file))
            {
                return OpenHandle(file);
            }

            if (opening != FileOpenMode.ReadWrite)
            {
                throw new FileNotFoundException("No such file.", path);
            }

            if (!_folders.Contains(Path.GetDirectoryName(path)!))
            {
                throw new DirectoryNotFoundException(path);
            }

            rules.CheckName(path);
            ThrowIfOpen(path);
            file = new FaultyFile(path);
            _files.Add(path, file);
            RecordNameChange(() => _files.Remove(path));
            return OpenHandle(file);
        }
    }

    public bool IsReservedName(string name) => rules.IsDevice(name);

    public bool FileExists(string path)
    {
        lock (_lock)
        {
            return _files.ContainsKey(path);
        }
    }

    public bool FolderExists(string path)
    {
        lock (_lock)
        {
            return _folders.Contains(path);
        }
    }

    public long FileLength(string path)
    {
        lock (_lock)
        {
            return _files.TryGetValue(path, out var file) ? file.Length : 0;
        }
    }

    public long? GetWriteTimeMs(string path)
    {
        lock (_lock)
        {
            return _files.GetValueOrDefault(path)?.WriteTimeMs;
        }
    }

    public void TrySetWriteTime(string path, long timeMs)
    {
        lock (_lock)
        {
            _files.GetValueOrDefault(path)?.WriteTimeMs = timeMs;
        }
    }

    public void CreateFolder(string path)
    {
        rules.CheckName(path);
        lock (_lock)
        {
            for (var folder = path; folder is not null; folder = Path.GetDirectoryName(folder))
            {
                _folders.Add(folder);
            }
        }
    }

    public void DeleteFile(string path)
    {
        Fault?.Invoke(DiskOperation.Delete, path);
        lock (_lock)
        {
            if (_files.Remove(path, out var file))
            {
                RecordNameChange(() => _files[path] = file);
            }
        }
    }

    public void DeleteFolder(string path)
    {
        Fault?.Invoke(DiskOperation.Delete, path);
        lock (_lock)
        {
            foreach (var file in _files.Keys.Where(file => IsBelow(file, path)).ToList())
            {
                _files.Remove(file);
            }

            ThrowIfOpen(path);
            _folders.RemoveWhere(folder => IsSame(folder, path) || IsBelow(folder, path));
        }
    }

    public void MoveFile(string from, string to)
    {
        Fault?.Invoke(DiskOperation.Move, from);
        lock (_lock)
        {
            rules.CheckName(to);
            ThrowIfOpen(to);
            if (!_files.Remove(from, out var file))
            {
                throw new FileNotFoundException("No such file.", from);
            }

            var replaced = _files.GetValueOrDefault(to);
            file.Path = to;
            _files[to] = file;
            RecordNameChange(() =>
            {
                _files.Remove(to);
                if (replaced is not null)
                {
                    _files[to] = replaced;
                }

                file.Path = from;
                _files[from] = file;
            });
        }
    }

    public void MoveFolder(string from, string to)
    {
        Fault?.Invoke(DiskOperation.Move, from);
        lock (_lock)
        {
            rules.CheckName(to);
            ThrowIfOpen(from);
            if (_folders.Contains(to))
            {
                throw new IOException($"'{to}' exists.");
            }

            foreach (var path in _files.Keys.Where(file => IsBelow(file, from)).ToList())
            {
                _files.Remove(path, out var file);
                file!.Path = to + path[from.Length..];
                _files[file.Path] = file;
            }

            var subfolders = _folders.Where(folder => IsBelow(folder, from)).ToList();
            _folders.ExceptWith(subfolders);
            _folders.UnionWith(subfolders.Select(folder => to + folder[from.Length..]));
            _folders.Remove(from);
            _folders.Add(to);
        }
    }

    public IReadOnlyList<string> Files(string folder)
    {
        FolderOpened?.Invoke(folder);
        lock (_lock)
        {
            return [.. _files.Keys.Where(file => IsSame(Path.GetDirectoryName(file), folder))];
        }
    }

    public IReadOnlyList<string> Folders(string folder)
    {
        FolderOpened?.Invoke(folder);
        lock (_lock)
        {
            return [.. _folders.Where(each => IsSame(Path.GetDirectoryName(each), folder))];
        }
    }

    public void SyncFolder(string path)
    {
        FolderOpened?.Invoke(path);
        Fault?.Invoke(DiskOperation.Sync, path);
        lock (_lock)
        {
            _unsyncedNames.Clear();
        }
    }

    public (long TotalBytes, long UsableBytes) Space(string folder) => (CapacityBytes, CapacityBytes - UsedBytes);

    public IDiskVolume? TryOpenVolume(string folder) => new Volume(this, folder);

    public IDisposable? TryLock(string path)
    {
        lock (_lock)
        {
            if (!_locked.Add(path))
            {
                return null;
            }

            return new Unlocking(() =>
            {
                lock (_lock)
                {
                    _locked.Remove(path);
                }
            });
        }
    }

    private void RecordNameChange(Action undo)
    {
        if (ForgetsNames)
        {
            _unsyncedNames.Push(undo);
        }
    }

    private Handle OpenHandle(FaultyFile file)
    {
        Interlocked.Increment(ref _handles);
        file.OpenHandles++;
        _openFiles.Add(file);
        return new Handle(this, file);
    }

    /// <summary>A file that was deleted while open still has its path.</summary>
    private void ThrowIfOpen(string path)
    {
        if (rules.ProtectsOpenFiles && _openFiles.Any(file => IsSame(file.Path, path) || IsBelow(file.Path, path)))
        {
            throw DiskErrors.InUse(path);
        }
    }

    private bool IsSame(string? path, string other) => string.Equals(path, other, rules.Comparison);

    private bool IsBelow(string path, string folder) =>
        path.StartsWith(folder + Path.DirectorySeparatorChar, rules.Comparison);

    private sealed class Volume(FaultyDisk disk, string folder) : IDiskVolume
    {
        public void Sync()
        {
            disk.SyncFolder(folder);
            lock (disk._lock)
            {
                foreach (var file in disk._files.Values)
                {
                    file.Sync();
                }
            }
        }

        public void Dispose()
        {
        }
    }

    private sealed class Unlocking(Action unlock) : IDisposable
    {
        public void Dispose() => unlock();
    }

    private sealed class Handle(FaultyDisk disk, FaultyFile file) : IDiskFile
    {
        private bool _disposed;

        public int Read(long position, Span<byte> destination)
        {
            Check(DiskOperation.Read);
            lock (disk._lock)
            {
                return file.Read((int)position, destination);
            }
        }

        public void Write(long position, ReadOnlySpan<byte> bytes)
        {
            Check(DiskOperation.Write);
            lock (disk._lock)
            {
                var growth = Math.Max(0, position + bytes.Length - file.Length);
                var missing = disk.UsedBytes + growth - disk.CapacityBytes;
                if (missing > 0 && growth > 0)
                {
                    file.Write((int)position, bytes[..(int)Math.Max(0, bytes.Length - missing)]);
                    throw DiskErrors.NoSpace();
                }
                file.Write((int)position, bytes);
            }
        }

        public void SetLength(long length)
        {
            Check(DiskOperation.SetLength);
            lock (disk._lock)
            {
                file.SetLength((int)length);
            }
        }

        public void Sync()
        {
            Check(DiskOperation.Sync);
            lock (disk._lock)
            {
                file.Sync();
            }
        }

        public void Evict(long position, long length)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            disk.Evicted?.Invoke(file.Path, position, length);
        }

        public bool IsCached(long position, int length) => disk.IsAllCached;

        public FileStamp? ReadStamp() => new FileStamp(file.ChangeCount, CacheLosses: 0);

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _disposed, true))
            {
                return;
            }

            Interlocked.Decrement(ref disk._handles);
            lock (disk._lock)
            {
                file.OpenHandles--;
                if (file.OpenHandles == 0)
                {
                    disk._openFiles.Remove(file);
                }
            }
        }

        private void Check(DiskOperation operation)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            disk.Fault?.Invoke(operation, file.Path);
        }
    }
}
