using System.Buffers.Binary;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Host.Membership;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// Keeps a checksummed copy, <c>….backup</c>, of a directory's identity files, and restores them from it.
/// </summary>
/// <remarks>
/// <c>meta.properties</c> and <c>milena-founding</c> never change once the node has opened its directories. They have
/// no checksum, and a flipped bit can turn an id into another valid one. The layout of a backup:
/// <code>
/// position  size  content
/// 0         4     CRC-32C of the file, big-endian
/// 4         rest  the bytes of the file
/// </code>
/// </remarks>
internal sealed partial class IdentityBackups(IDisk disk, IReadOnlyList<string> directories, ILogger logger)
{
    private const string Suffix = ".backup";

    /// <summary>Call before the files are read.</summary>
    public void Restore() => ForEachFile(RestoreIfChanged);

    /// <summary>Call when the directories are open.</summary>
    public void Save() => ForEachFile(EnsureBackup);

    private void RestoreIfChanged(string path)
    {
        if (ReadBackup(path) is not { } content)
        {
            return;
        }

        var matchesBackup = disk.FileExists(path) && disk.ReadAll(path).AsSpan().SequenceEqual(content);
        if (!matchesBackup)
        {
            Restored(logger, path, path + Suffix);
            disk.Replace(path, content, sync: true);
        }
    }

    private void EnsureBackup(string path)
    {
        if (!disk.FileExists(path) || ReadBackup(path) is not null)
        {
            return;
        }

        var content = disk.ReadAll(path);
        var crc = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(crc, Crc32C.Compute(content));
        disk.Replace(path + Suffix, [.. crc, .. content], sync: true);
    }

    /// <summary>Null if the backup is missing or damaged.</summary>
    private byte[]? ReadBackup(string path)
    {
        if (!disk.FileExists(path + Suffix))
        {
            return null;
        }

        var bytes = disk.ReadAll(path + Suffix);
        var isIntact = bytes.Length > sizeof(uint)
            && BinaryPrimitives.ReadUInt32BigEndian(bytes) == Crc32C.Compute(bytes.AsSpan(sizeof(uint)));
        return isIntact ? bytes[sizeof(uint)..] : null;
    }

    private void ForEachFile(Action<string> action)
    {
        string[] names = [MetaProperties.FileName, BootstrapFile.FileName];
        foreach (var path in directories.SelectMany(directory => names.Select(name => Path.Combine(directory, name))))
        {
            try
            {
                action(path);
            }
            catch (Exception error) when (error.IsDiskError())
            {
                // Whether the node can run without this directory is decided where it is opened or written.
                DiskFailed(logger, path, error.Message);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "'{Path}' was damaged, changed or missing, and is restored from '{Backup}'. To change it on purpose, delete the backup first")]
    private static partial void Restored(ILogger logger, string path, string backup);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "'{Path}' and its backup cannot be compared or written: {Error}")]
    private static partial void DiskFailed(ILogger logger, string path, string error);
}
