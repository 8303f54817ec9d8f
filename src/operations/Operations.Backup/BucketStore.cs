using System.Text.RegularExpressions;
using Milena.ObjectStorage;

namespace Milena.Operations.Backup;

/// <summary>A backup in a bucket.</summary>
/// <remarks>
/// A bucket has no locks. So each run writes its own files, and replaces the manifest only if it is unchanged since the
/// run began: of two concurrent runs, the first to finish wins. The next successful run deletes the files of failed
/// runs.
/// </remarks>
/// <param name="name">The address that the user has typed.</param>
public sealed partial class BucketStore(Bucket bucket, string name) : IBackupStore
{
    private readonly string _name = name.TrimEnd('/');
    private readonly int _runId = Random.Shared.Next(1, 1 << 30);
    private ObjectText? _manifest;

    public string Name => _name;

    public string PathOf(string file) => $"{_name}/{file}";

    public IDisposable Enter() => new Unlocked();

    public int NumberOf(int copies) => _runId;

    public async Task<byte[]?> FindManifestAsync(CancellationToken cancellation)
    {
        _manifest = await bucket.FindAsync(BackupManifest.FileName, cancellation).ConfigureAwait(false);
        return _manifest?.Bytes;
    }

    public async Task ReplaceManifestAsync(byte[] text, bool hasSecrets, CancellationToken cancellation)
    {
        if (!await bucket.TryReplaceAsync(BackupManifest.FileName, text, _manifest, cancellation).ConfigureAwait(false))
        {
            throw new BackupException(
                $"Another backup has written to {_name} meanwhile. The backup is as that one has left it, and has nothing of this run: begin again.");
        }
    }

    public IBackupFile Create(string file) => new FileOfBucket(bucket.Upload(file, ObjectUpload.MinPartBytes));

    public Stream OpenRead(string file, long bytes) => new BucketReader(bucket, file, bytes);

    public async Task<IReadOnlyCollection<string>> FindLeftoversAsync(
        IReadOnlySet<string> current, CancellationToken cancellation)
    {
        var objects = await bucket.ListAsync("", () => { }, cancellation).ConfigureAwait(false);
        var files = objects.Select(listedObject => listedObject.Name);
        return [.. files.Where(file => OfRun().IsMatch(file) && !current.Contains(file))];
    }

    public Task DeleteAsync(string file, CancellationToken cancellation) => bucket.DeleteAsync(file, cancellation);

    public void Dispose() => bucket.Dispose();

    /// <summary>
    /// Matches the record files of backup runs, <c>TOPIC-PARTITION/OFFSET.RUN.log</c>, so that cleanup deletes nothing
    /// else. Deeper paths are excluded because subfolders may hold other backups.
    /// </summary>
    [GeneratedRegex(@"^[^/]+-\d+/\d{20}\.\d+\.log$")]
    private static partial Regex OfRun();

    private sealed class Unlocked : IDisposable
    {
        public void Dispose()
        {
            // There is no lock.
        }
    }

    private sealed class FileOfBucket(ObjectUpload upload) : IBackupFile
    {
        public Task WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation) =>
            upload.WriteAsync(bytes, cancellation).AsTask();

        public Task CompleteAsync(CancellationToken cancellation) => upload.CompleteAsync(cancellation);

        public ValueTask DisposeAsync() => upload.DisposeAsync();
    }
}
