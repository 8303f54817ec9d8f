using Milena.ObjectStorage;

namespace Milena.Tier;

/// <summary>A store in a bucket of S3, Azure Blob Storage or Google Cloud Storage. It owns the bucket.</summary>
public sealed class BucketTierStore(Bucket bucket) : ITierStore
{
    public Task PutAsync(string name, Stream content, CancellationToken cancellation) =>
        bucket.PutAsync(name, content, cancellation);

    public Task<int> ReadAsync(string name, long position, Memory<byte> destination, CancellationToken cancellation) =>
        bucket.ReadAsync(name, position, destination, cancellation);

    public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, CancellationToken cancellation) =>
        ListAsync(prefix, () => { }, cancellation);

    public async Task<IReadOnlyList<StoredObject>> ListAsync(
        string prefix, Action responded, CancellationToken cancellation)
    {
        var listedObjects = await bucket.ListAsync(prefix, responded, cancellation).ConfigureAwait(false);
        return [.. listedObjects.Select(listed => new StoredObject(listed.Name, listed.Size, listed.Written))];
    }

    public Task DeleteAsync(string name, CancellationToken cancellation) => bucket.DeleteAsync(name, cancellation);

    public void Dispose() => bucket.Dispose();
}
