using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Milena.Platform;
using Milena.Threading;

namespace Milena.Storage;

/// <summary>The machine's own disk.</summary>
public sealed class PhysicalDisk : IDisk
{
    private const int WindowsSharingViolation = unchecked((int)0x80070020); // ERROR_SHARING_VIOLATION
    private const int LinuxTryAgain = 11; // EAGAIN
    private const int MacOSTryAgain = 35; // EAGAIN

    public static PhysicalDisk Instance { get; } = new();

    private static int LockConflictErrorCode { get; } = GetLockConflictErrorCode();

    // Logs get half of the file descriptors. The other half is for connections and short-lived files.
    public OpenFiles OpenFiles { get; private init; } = new(max: FileDescriptors.Limit / 2);

    /// <summary>Creates a disk with its own open-file limit, so that other logs cannot evict its files.</summary>
    public static PhysicalDisk WithOwnDescriptors(int count) => new() { OpenFiles = new OpenFiles(count) };

    public IDiskFile Open(string path, FileOpenMode opening) =>
        RetryOnDescriptorShortage(
            () => new PhysicalFile(TryOpenThroughLibC(path, opening) ?? OpenThroughRuntime(path, opening)));

    public bool IsReservedName(string name) => OperatingSystem.IsWindows() && FileNames.IsWindowsDevice(name);

    public bool FileExists(string path) => File.Exists(path);

    public bool FolderExists(string path) => Directory.Exists(path);

    public long FileLength(string path)
    {
        var file = new FileInfo(path);
        return file.Exists ? file.Length : 0;
    }

    public long? GetWriteTimeMs(string path)
    {
        var file = new FileInfo(path);
        return file.Exists ? new DateTimeOffset(file.LastWriteTimeUtc).ToUnixTimeMilliseconds() : null;
    }

    public void TrySetWriteTime(string path, long timeMs)
    {
        try
        {
            File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch.AddMilliseconds(timeMs));
        }
        catch (Exception error) when (error.IsDiskError())
        {
            // Only a file's owner may set its time, and some shares let nobody. A failed disk fails the next write.
        }
    }

    public void CreateFolder(string path)
    {
        // A mkdir locks the parent even if the folder exists, and logs are loaded in parallel.
        if (!Directory.Exists(path))
        {
            Directory.CreateDirectory(path);
        }
    }

    public void DeleteFile(string path)
    {
        try
        {
            BusyFiles.Run(path, () => File.Delete(path));
        }
        catch (DirectoryNotFoundException)
        {
            // The folder is gone, so the file is gone too.
        }
    }

    public void DeleteFolder(string path) =>
        BusyFiles.Run(path, () => Directory.Delete(path, recursive: true), isFolder: true);

    public void MoveFile(string from, string to) => BusyFiles.Run(to, () => File.Move(from, to, overwrite: true));

    public void MoveFolder(string from, string to) =>
        BusyFiles.Run(from, () => Directory.Move(from, to), isFolder: true);

    public IReadOnlyList<string> Files(string folder) => RetryOnDescriptorShortage(() => Directory.GetFiles(folder));

    public IReadOnlyList<string> Folders(string folder) =>
        RetryOnDescriptorShortage(() => Directory.GetDirectories(folder));

    public void SyncFolder(string path) => RetryOnDescriptorShortage(() =>
    {
        DiskSync.SyncFolder(path);
        return true;
    });

    public (long TotalBytes, long UsableBytes) Space(string folder)
    {
        if (OperatingSystem.IsWindows())
        {
            return WindowsVolume.MeasureSpace(folder);
        }

        var drive = new DriveInfo(folder);
        return (drive.TotalSize, drive.AvailableFreeSpace);
    }

    public IDiskVolume? TryOpenVolume(string folder) => RetryOnDescriptorShortage(() => LinuxVolume.TryOpen(folder));

    public IDisposable? TryLock(string path)
    {
        try
        {
            var file = RetryOnDescriptorShortage(
                () => new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None));
            if (TryLockForJava(file.SafeFileHandle))
            {
                return file;
            }

            file.Dispose();
            return null;
        }
        catch (IOException error) when (error.HResult == LockConflictErrorCode)
        {
            return null;
        }
    }

    private static int GetLockConflictErrorCode()
    {
        if (OperatingSystem.IsWindows())
        {
            return WindowsSharingViolation;
        }

        return OperatingSystem.IsLinux() ? LinuxTryAgain : MacOSTryAgain;
    }

    private static SafeFileHandle OpenThroughRuntime(string path, FileOpenMode opening)
    {
        var mode = opening == FileOpenMode.ReadWrite ? FileMode.OpenOrCreate : FileMode.Open;
        var access = opening == FileOpenMode.Read ? FileAccess.Read : FileAccess.ReadWrite;
        SafeFileHandle OpenHandle() => File.OpenHandle(path, mode, access, FileShare.ReadWrite | FileShare.Delete);

        // On other systems, only missing permissions deny access here.
        return OperatingSystem.IsWindows() ? BusyFiles.Run(path, OpenHandle) : OpenHandle();
    }

    /// <summary>Opens a file with one system call. .NET adds four for an advisory lock that logs do not need.</summary>
    /// <returns>Null on other systems and after any error, for which .NET then throws its usual exception.</returns>
    private static SafeFileHandle? TryOpenThroughLibC(string path, FileOpenMode opening)
    {
        if (!OperatingSystem.IsLinux()
            || RuntimeInformation.ProcessArchitecture is not (Architecture.X64 or Architecture.Arm64))
        {
            return null;
        }

        var access = opening switch
        {
            FileOpenMode.Read => LibC.ReadOnly,
            FileOpenMode.Existing => LibC.ReadWrite,
            _ => LibC.ReadWrite | LibC.Create,
        };
        // Otherwise each read that follows an append updates the file's access time. Only its owner may ask for this.
        var descriptor = LibC.Open(path, access | LibC.CloseOnExec | LibC.NoAccessTime, LibC.ReadWriteForAll);
        return descriptor < 0 ? null : new SafeFileHandle(descriptor, ownsHandle: true);
    }

    // Also locks the file against a Kafka broker. On Linux, .NET locks with flock and Java with fcntl, and neither lock
    // blocks the other. This uses an open file description lock: unlike Java's fcntl lock, it is not released when the
    // process closes another descriptor of the file. On Windows and macOS both runtimes use the same kind of lock.
    private static bool TryLockForJava(SafeFileHandle file)
    {
        if (!OperatingSystem.IsLinux())
        {
            return true;
        }

        var result = LibC.Lock(file, LibC.LockOpenFile, new LibC.FileLock { Type = LibC.WriteLock });
        if (result == 0)
        {
            return true;
        }

        // Ignore other errors, because some systems have no such lock. .NET ignores a missing flock in the same way.
        return Marshal.GetLastPInvokeError() != LockConflictErrorCode;
    }

    /// <exception cref="LogIOException">All file descriptors are in use. This is no disk failure.</exception>
    private T RetryOnDescriptorShortage<T>(Func<T> open)
    {
        while (true)
        {
            try
            {
                return open();
            }
            catch (IOException error) when (FileDescriptors.AreExhausted(error))
            {
                if (!Instance.OpenFiles.TryCloseOne())
                {
                    throw new LogIOException(
                        $"No file descriptor is left of {FileDescriptors.Limit}: raise the limit (ulimit -n), or lower the number of connections.",
                        error);
                }
            }
        }
    }

    private sealed class PhysicalFile(SafeFileHandle handle) : IDiskFile
    {
        private int _cacheLosses;
        private DirectWriter? _directWriter;
        private bool _hasTriedDirectWrites;

        public int Read(long position, Span<byte> destination)
        {
            var total = 0;
            while (total < destination.Length)
            {
                var read = ReadSome(position + total, destination[total..]);
                if (read == 0)
                {
                    break;
                }

                total += read;
            }
            return total;
        }

        public void Write(long position, ReadOnlySpan<byte> bytes) => RandomAccess.Write(handle, bytes, position);

        public void WriteSectors(long position, ReadOnlySpan<byte> sectors)
        {
            if (!_hasTriedDirectWrites)
            {
                _hasTriedDirectWrites = true;
                _directWriter = DirectWriter.TryStart(handle);
            }

            if (_directWriter?.TryWrite(position, sectors) is not true)
            {
                _directWriter = null;
                Write(position, sectors);
            }
        }

        public void SetLength(long length) => RandomAccess.SetLength(handle, length);

        public SafeFileHandle Handle => handle;

        public void Sync() => DiskSync.SyncFile(handle);

        public void Evict(long position, long length)
        {
            // Ignore the result: the call is only advice, and never changes the file's content.
            if (OperatingSystem.IsLinux())
            {
                _ = LibC.Advise(handle, (nint)position, (nint)length, LibC.DontNeed);
                Interlocked.Increment(ref _cacheLosses);
            }
        }

        public bool IsCached(long position, int length) => CachedFile.IsRangeCached(handle, position, length);

        public long? FindData(long position)
        {
            if (!OperatingSystem.IsLinux())
            {
                return null;
            }

            // The call moves the descriptor's position, which no read or write uses.
            var start = LibC.Seek(handle, (nint)position, LibC.SeekData);
            if (start >= 0)
            {
                return start;
            }

            var error = Marshal.GetLastPInvokeError();
            if (error is LibC.NoDataFollows or LibC.InvalidArgument)
            {
                return null;
            }

            throw new IOException(
                $"The search for data behind a hole failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
        }

        public FileStamp? ReadStamp() =>
            new FileStamp(File.GetLastWriteTimeUtc(handle).Ticks, Volatile.Read(ref _cacheLosses));

        public void Dispose() => handle.Dispose();

        private int ReadSome(long position, Span<byte> destination)
        {
            var cachedBytes = CachedFile.Read(handle, position, destination, out var needsDisk);

            // A short read counts too: it starts to load the rest, which the next read may then find in the cache.
            if (needsDisk || (cachedBytes > 0 && cachedBytes < destination.Length))
            {
                Interlocked.Increment(ref _cacheLosses);
            }

            if (cachedBytes > 0)
            {
                return cachedBytes;
            }

            // A consumer of old records must not make the other connections of its event loop wait for the disk.
            if (needsDisk)
            {
                EventLoop.HandOff();
            }

            return RandomAccess.Read(handle, destination, position);
        }
    }
}

internal static partial class LibC
{
    public const int DontNeed = 4; // POSIX_FADV_DONTNEED
    public const int SeekData = 3; // SEEK_DATA
    public const int NoDataFollows = 6; // ENXIO
    public const int InvalidArgument = 22; // EINVAL

    public const int LockOpenFile = 37; // F_OFD_SETLK
    public const short WriteLock = 1; // F_WRLCK

    public const int ReadOnly = 0;
    public const int ReadWrite = 2;
    public const int Create = 0x40;
    public const int NoAccessTime = 0x4_0000;
    public const int CloseOnExec = 0x8_0000;

    /// <summary>The mode that .NET gives new files. The umask narrows it.</summary>
    public const int ReadWriteForAll = 0b110_110_110;

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Open(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    public static partial int Lock(SafeFileHandle descriptor, int command, in FileLock fileLock);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    public static partial int Advise(SafeFileHandle descriptor, nint offset, nint length, int advice);

    [LibraryImport("libc", EntryPoint = "lseek", SetLastError = true)]
    public static partial nint Seek(SafeFileHandle descriptor, nint offset, int whence);

    /// <summary>If the first two arguments are 0, Linux applies the priority to the calling thread only.</summary>
    [LibraryImport("libc", EntryPoint = "setpriority")]
    public static partial int SetPriority(int which, int who, int niceness);

    /// <summary>
    /// The <c>struct flock</c> of 64-bit Linux: a range of a file. If start and length are 0, it covers the whole file.
    /// </summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct FileLock
    {
        public short Type;
        public short Whence;
        public long Start;
        public long Length;
        public int ProcessId;
    }
}
