using Amazon.S3.Model;

namespace Milena.ObjectStorage;

/// <summary>Objects in a bucket of S3, or of a server that speaks its protocol.</summary>
public sealed class S3Bucket(S3Settings settings, S3SettingNames names) : Bucket(settings)
{
    private const string MetadataPrefix = "x-amz-meta-";

    private readonly string _bucket = settings.Bucket;
    private readonly S3Connection _store = new(settings, names);
    private readonly S3Requests _requests = new(settings);

    public override string Where => _store.Where;

    private protected override string Root => $"s3://{_bucket}";

    /// <summary>
    /// Aborts the uploads of an object that a crash left incomplete. Their parts are invisible but cost money.
    /// </summary>
    public override async Task AbortUploadsAsync(string name, CancellationToken cancellation)
    {
        var key = GetKey(name);
        var response = await _store.RequestAsync(
            (client, stop) => client.ListMultipartUploadsAsync(
                new ListMultipartUploadsRequest { BucketName = _bucket, Prefix = key }, stop),
            bytes: 0,
            cancellation).ConfigureAwait(false);
        foreach (var upload in (response.MultipartUploads ?? []).Where(upload => upload.Key == key))
        {
            await new Parts(_store, _requests, key, upload.UploadId).AbortAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Replaces the tags of an object.</summary>
    public Task TagAsync(string name, IEnumerable<KeyValuePair<string, string>> tags, CancellationToken cancellation)
    {
        var tagging = new Tagging { TagSet = [.. tags.Select(tag => new Tag { Key = tag.Key, Value = tag.Value })] };
        return _store.RequestAsync(
            (client, stop) =>
                client.PutObjectTaggingAsync(
                    new PutObjectTaggingRequest { BucketName = _bucket, Key = GetKey(name), Tagging = tagging }, stop),
            bytes: 0,
            cancellation);
    }

    internal override Task PutWholeAsync(
        string key,
        ArraySegment<byte> bytes,
        IReadOnlyDictionary<string, string> metadata,
        Condition? condition,
        CancellationToken cancellation)
    {
        var ifMatch = condition?.Tag;
        var ifNoneMatch = condition is { Tag: null } ? "*" : null;
        return _store.RequestAsync(
            (client, stop) =>
            {
                var request = _requests.CreatePut(key, bytes, ifMatch, ifNoneMatch);
                AddMetadata(request.Metadata, metadata);
                return client.PutObjectAsync(request, stop);
            },
            bytes.Count,
            cancellation);
    }

    internal override async Task<IPartWriter> BeginPartsAsync(
        string key, IReadOnlyDictionary<string, string> metadata, CancellationToken cancellation)
    {
        var response = await _store.RequestAsync(
            (client, stop) =>
            {
                var request = _requests.CreateInitiateUpload(key);
                AddMetadata(request.Metadata, metadata);
                return client.InitiateMultipartUploadAsync(request, stop);
            },
            bytes: 0,
            cancellation)
            .ConfigureAwait(false);
        return new Parts(_store, _requests, key, response.UploadId);
    }

    private protected override async Task<Download> GetAsync(
        string key, (long First, long Last)? range, CancellationToken cancellation)
    {
        var response = await _store.RequestAsync(
            (client, stop) => client.GetObjectAsync(_requests.CreateGet(key, range), stop), bytes: 0, cancellation)
            .ConfigureAwait(false);
        return new Download(response.ResponseStream, response.ContentLength, response.ETag, response)
        {
            // A proxy may change the case of header names.
            Metadata = response.Metadata.Keys.ToDictionary(
                header => header[MetadataPrefix.Length..],
                header => response.Metadata[header],
                StringComparer.OrdinalIgnoreCase),
        };
    }

    private protected override async Task<(IEnumerable<ListedObject> Objects, string? Next)> ListPageAsync(
        string prefix, string? token, int max, CancellationToken cancellation)
    {
        try
        {
            var request = new ListObjectsV2Request
            {
                BucketName = _bucket,
                Prefix = prefix,
                MaxKeys = max,
                ContinuationToken = token,
            };
            var page = await _store.RequestAsync(
                (client, stop) => client.ListObjectsV2Async(request, stop),
                bytes: 0,
                cancellation).ConfigureAwait(false);
            var items = page.S3Objects ?? [];
            var nextToken = page.IsTruncated == true ? page.NextContinuationToken : null;
            return (items.Select(ToListedObject), nextToken);
        }
        catch (FileNotFoundException e)
        {
            throw new IOException(
                $"{e.Message.TrimEnd('.')}, although none was asked for. {names.Url} must be the address of the server alone, without the bucket.",
                e);
        }
    }

    private protected override Task RemoveAsync(string key, CancellationToken cancellation) => _store.RequestAsync(
        (client, stop) => client.DeleteObjectAsync(new DeleteObjectRequest { BucketName = _bucket, Key = key }, stop),
        bytes: 0,
        cancellation);

    private protected override void Close() => _store.Dispose();

    private static void AddMetadata(MetadataCollection headers, IReadOnlyDictionary<string, string> metadata)
    {
        foreach (var (name, value) in metadata)
        {
            headers.Add(MetadataPrefix + name, value);
        }
    }

    private static ListedObject ToListedObject(S3Object item) =>
        new(item.Key, item.Size ?? 0) { Written = item.LastModified?.ToUniversalTime() ?? DateTime.UnixEpoch };

    private sealed class Parts(S3Connection store, S3Requests requests, string key, string id) : IPartWriter
    {
        /// <summary>
        /// Extends the timeout for completing an upload. Timeouts are derived from byte counts, so assembling one part
        /// is allowed as much time as transferring this many bytes.
        /// </summary>
        private const long JoinCostBytesPerPart = 10_000;

        private readonly List<PartETag> _parts = [];

        public async Task AddAsync(ArraySegment<byte> part, CancellationToken cancellation)
        {
            var number = _parts.Count + 1;
            var response = await store.RequestAsync(
                (client, stop) => client.UploadPartAsync(requests.CreateUploadPart(key, id, number, part), stop),
                part.Count,
                cancellation).ConfigureAwait(false);
            _parts.Add(new PartETag(number, response.ETag));
        }

        public async Task CompleteAsync(ArraySegment<byte> last, CancellationToken cancellation)
        {
            await AddAsync(last, cancellation).ConfigureAwait(false);
            await store.RequestAsync(
                (client, stop) =>
                    client.CompleteMultipartUploadAsync(requests.CreateCompleteUpload(key, id, _parts), stop),
                // S3 may take minutes to put many parts together.
                _parts.Count * JoinCostBytesPerPart,
                cancellation).ConfigureAwait(false);
        }

        public Task AbortAsync(CancellationToken cancellation) =>
            store.RequestAsync(
                (client, stop) => client.AbortMultipartUploadAsync(requests.CreateAbortUpload(key, id), stop),
                bytes: 0,
                cancellation);
    }
}
