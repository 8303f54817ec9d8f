namespace Milena.Operations.Backup;

/// <summary>Where a backup is. Its files have names such as <c>orders-0/00000000000000000120.log</c>.</summary>
/// <remarks>Methods throw an <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/> that says what is wrong with the place.</remarks>
public interface IBackupStore : IDisposable
{
    /// <summary>As the user knows it: the path of a folder, or the address of a bucket.</summary>
    string Name { get; }

    /// <summary>Where a file is, for messages.</summary>
    string PathOf(string file);

    /// <summary>Makes the place if need be, and keeps other runs out where it can.</summary>
    /// <returns>Lets them in again when it is disposed.</returns>
    /// <exception cref="BackupException">Another run writes here.</exception>
    IDisposable Enter();

    /// <summary>The number in the names of a run's files.</summary>
    /// <param name="copies">How often the topic was copied anew.</param>
    int NumberOf(int copies);

    /// <returns>Null where there is none.</returns>
    Task<byte[]?> FindManifestAsync(CancellationToken cancellation);

    /// <summary>Puts a manifest in the place of the one that was found last, at once or not at all.</summary>
    /// <exception cref="BackupException">Another run has replaced it meanwhile.</exception>
    Task ReplaceManifestAsync(byte[] text, CancellationToken cancellation);

    /// <summary>Begins a file, in the place of one that has the name.</summary>
    IBackupFile Create(string file);

    /// <param name="bytes">How many the file should have.</param>
    Stream OpenRead(string file, long bytes);

    /// <summary>Files that interrupted runs have left. It is asked before the manifest is replaced: what comes later can be of a run that goes on from there.</summary>
    /// <param name="current">What the new manifest names.</param>
    Task<IReadOnlyCollection<string>> FindLeftoversAsync(IReadOnlySet<string> current, CancellationToken cancellation);

    Task DeleteAsync(string file, CancellationToken cancellation);
}

/// <summary>A file that is being written. It counts when it is complete.</summary>
public interface IBackupFile : IAsyncDisposable
{
    Task WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation);

    /// <summary>Returns when the file would survive a loss of power.</summary>
    Task CompleteAsync(CancellationToken cancellation);
}
