namespace Milena.Operations.Backup;

/// <summary>The storage of a backup. Its files have names such as <c>orders-0/00000000000000000120.log</c>.</summary>
/// <remarks>
/// Methods throw an <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/> that says what is wrong with
/// the storage location.
/// </remarks>
public interface IBackupStore : IDisposable
{
    /// <summary>The name that the user knows: the path of a folder, or the address of a bucket.</summary>
    string Name { get; }

    /// <summary>Returns the full path or URL of a file, for use in messages.</summary>
    string PathOf(string file);

    /// <summary>Creates the location if necessary, and locks out other runs if the store can.</summary>
    /// <returns>Releases the lock when disposed.</returns>
    /// <exception cref="BackupException">Another run writes here.</exception>
    IDisposable Enter();

    /// <summary>Returns the number to put in the names of this run's files: <see cref="BackupFile.Copy"/>.</summary>
    /// <param name="copies">How often the topic was copied again from its start.</param>
    int NumberOf(int copies);

    /// <returns>The manifest's bytes, or null if the store has no manifest.</returns>
    Task<byte[]?> FindManifestAsync(CancellationToken cancellation);

    /// <summary>Atomically replaces the manifest that was read last.</summary>
    /// <param name="hasSecrets">Whether to hide it from other users, if the store has permissions for files.</param>
    /// <exception cref="BackupException">Another run has replaced it meanwhile.</exception>
    Task ReplaceManifestAsync(byte[] text, bool hasSecrets, CancellationToken cancellation);

    /// <summary>Creates a file, replacing any file of that name.</summary>
    IBackupFile Create(string file);

    /// <param name="bytes">The expected length of the file.</param>
    Stream OpenRead(string file, long bytes);

    /// <summary>
    /// Lists the files left by interrupted runs. Call it before the manifest is replaced: later files may belong to a
    /// run that builds on the new manifest.
    /// </summary>
    /// <param name="current">The files of the new manifest.</param>
    Task<IReadOnlyCollection<string>> FindLeftoversAsync(IReadOnlySet<string> current, CancellationToken cancellation);

    Task DeleteAsync(string file, CancellationToken cancellation);
}

/// <summary>A file that is being written. It is valid only after it is completed.</summary>
public interface IBackupFile : IAsyncDisposable
{
    Task WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation);

    /// <summary>Returns when the file would survive a loss of power.</summary>
    Task CompleteAsync(CancellationToken cancellation);
}
