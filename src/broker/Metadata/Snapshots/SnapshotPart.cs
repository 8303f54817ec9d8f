using System.Diagnostics.CodeAnalysis;
using Milena.Storage;

namespace Milena.Metadata.Snapshots;

/// <summary>
/// A snapshot that is being written, from an image or from the quorum's leader. It does not count as a snapshot until
/// it is complete.
/// </summary>
/// <remarks>
/// Written under the name <c>….checkpoint.part</c>. One writer. Any call may throw a disk error; the part is then
/// abandoned.
/// </remarks>
public sealed class SnapshotPart : IDisposable
{
    public const string Suffix = ".part";

    private readonly IDisk _disk;
    private readonly string _target;
    private readonly string _path;
    private IDiskFile? _file;

    internal SnapshotPart(IDisk disk, string folder, SnapshotId id)
    {
        _disk = disk;
        Id = id;
        _target = Path.Combine(folder, id.FileName);
        _path = _target + Suffix;
        disk.DeleteFile(_path);
        _file = disk.Open(_path, FileOpenMode.ReadWrite);
    }

    public SnapshotId Id { get; }

    public long Length { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        ObjectDisposedException.ThrowIf(_file is null, this);
        _file.Write(Length, bytes);
        Length += bytes.Length;
    }

    /// <summary>
    /// Reads the appended bytes with <see cref="SnapshotReader.TryRead"/>. Fetched bytes must be checked this way
    /// before they are frozen.
    /// </summary>
    public bool TryRead([NotNullWhen(true)] out Snapshot? snapshot, out string problem)
    {
        ObjectDisposedException.ThrowIf(_file is null, this);
        return SnapshotReader.TryRead(_file, Length, Id, out snapshot, out problem);
    }

    /// <summary>
    /// Syncs the file, renames it, then syncs the folder. In this order a crash leaves the whole snapshot or none.
    /// </summary>
    public void Freeze()
    {
        ObjectDisposedException.ThrowIf(_file is null, this);
        _file.Sync();
        Close();
        _disk.MoveFile(_path, _target);
        _disk.SyncFolder(Path.GetDirectoryName(_target)!);
    }

    /// <summary>Deletes the part, unless it was frozen.</summary>
    public void Dispose()
    {
        if (_file is not null)
        {
            Close();
            _disk.DeleteFile(_path);
        }
    }

    private void Close()
    {
        _file?.Dispose();
        _file = null;
    }
}
