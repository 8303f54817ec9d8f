using Amazon.S3.Model;

namespace Milena.ObjectStorage;

/// <summary>Uploads an object in parts, one after the other. The object becomes visible only when it is complete.</summary>
public sealed class ObjectUpload : IAsyncDisposable
{
    /// <summary>S3 refuses smaller parts, the last one excepted.</summary>
    public const int LeastPartBytes = 5 << 20;

    /// <summary>S3 accepts no more parts per object.</summary>
    public const int MaxParts = 10_000;

    /// <summary>The store's time to join one part, expressed as bytes transferred, which is how timeouts are computed.</summary>
    private const long BytesOfJoining = 10_000;

    private static readonly TimeSpan AbortPatience = TimeSpan.FromSeconds(10);

    private readonly S3Bucket _store;
    private readonly string _bucket;
    private readonly string _key;
    private readonly List<PartETag> _parts = [];
    private string? _id;

    internal ObjectUpload(S3Bucket store, string bucket, string key) => (_store, _bucket, _key) = (store, bucket, key);

    public async Task SendAsync(ArraySegment<byte> part, CancellationToken cancellation)
    {
        _id ??= (await _store.AskAsync(
            (client, stop) => client.InitiateMultipartUploadAsync(new InitiateMultipartUploadRequest { BucketName = _bucket, Key = _key }, stop),
            0,
            cancellation).ConfigureAwait(false)).UploadId;
        var request = new UploadPartRequest
        {
            BucketName = _bucket,
            Key = _key,
            UploadId = _id,
            PartNumber = _parts.Count + 1,
            PartSize = part.Count,
            InputStream = StreamOf(part),
            UseChunkEncoding = false,
        };
        var sent = await _store.AskAsync((client, stop) => client.UploadPartAsync(request, stop), part.Count, cancellation).ConfigureAwait(false);
        _parts.Add(new PartETag(_parts.Count + 1, sent.ETag));
    }

    /// <param name="last">The remaining bytes; may be empty. If no part was sent before, the object is written in one request.</param>
    public async Task CompleteAsync(ArraySegment<byte> last, CancellationToken cancellation)
    {
        if (_id is null)
        {
            var request = new PutObjectRequest { BucketName = _bucket, Key = _key, InputStream = StreamOf(last), UseChunkEncoding = false };
            await _store.AskAsync((client, stop) => client.PutObjectAsync(request, stop), last.Count, cancellation).ConfigureAwait(false);
            return;
        }

        if (last.Count > 0)
        {
            await SendAsync(last, cancellation).ConfigureAwait(false);
        }

        await _store.AskAsync(
            (client, stop) => client.CompleteMultipartUploadAsync(
                new CompleteMultipartUploadRequest { BucketName = _bucket, Key = _key, UploadId = _id, PartETags = _parts }, stop),
            // S3 may take minutes to put many parts together.
            _parts.Count * BytesOfJoining,
            cancellation).ConfigureAwait(false);
        _id = null;
    }

    /// <summary>Aborts an incomplete upload. Its parts would cost money, and are not visible in listings.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_id is null)
        {
            return;
        }

        using var patience = new CancellationTokenSource(AbortPatience);
        try
        {
            await _store.AskAsync(
                (client, stop) =>
                    client.AbortMultipartUploadAsync(new AbortMultipartUploadRequest { BucketName = _bucket, Key = _key, UploadId = _id }, stop),
                0,
                patience.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // Do not hide the error that ended the upload. A lifecycle rule of the bucket can remove the parts.
        }
    }

    private static MemoryStream StreamOf(ArraySegment<byte> bytes) => new(bytes.Array!, bytes.Offset, bytes.Count, writable: false);
}
