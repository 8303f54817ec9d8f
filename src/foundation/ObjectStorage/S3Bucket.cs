using System.Net;
using Amazon.S3.Model;

namespace Milena.ObjectStorage;

/// <summary>Objects in a bucket of S3, or of a server that speaks its protocol.</summary>
/// <remarks>Thread-safe. A refusal or a missing response is an <see cref="S3Exception"/> that says what to do.</remarks>
public class S3Bucket(S3Settings settings, S3SettingNames names) : IDisposable
{
    /// <summary><see cref="PutAsync"/> sends larger objects in parts of this size. S3 takes 10,000 of them.</summary>
    public const int PartBytes = 8 << 20;

    private readonly string _bucket = settings.Bucket;
    private readonly string _prefix = settings.Prefix;
    private readonly S3Connection _store = new(settings, names);
    private readonly S3Requests _requests = new(settings);

    /// <summary>The bucket and its store, for messages: <c>the bucket 'lake' at http://minio:9000</c>.</summary>
    public string Where => _store.Where;

    /// <summary>Whether the store says that the bucket does not exist. Other errors prove nothing: many credentials may write but not list.</summary>
    public async Task<bool> IsMissingAsync(CancellationToken cancellation)
    {
        try
        {
            await _store.AskAsync(
                (client, stop) => client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = _bucket, MaxKeys = 1 }, stop), 0, cancellation)
                .ConfigureAwait(false);
            return false;
        }
        catch (IOException e)
        {
            return e is S3Exception { Code: S3Errors.NoBucket };
        }
    }

    /// <summary>Writes an object, replacing any of the same name. Completes when the object is durable.</summary>
    /// <param name="content">Knows its length, and is read once.</param>
    public async Task PutAsync(string name, Stream content, CancellationToken cancellation)
    {
        await using var upload = Upload(name, PartBytes, content.Length);
        await content.CopyToAsync(upload, cancellation).ConfigureAwait(false);
        await upload.CompleteAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Begins an object whose length is not known yet.</summary>
    /// <param name="partBytes">At least <see cref="ObjectUpload.LeastPartBytes"/>.</param>
    /// <param name="expectedBytes">A guess of the length, which sizes the first buffer.</param>
    public ObjectUpload Upload(string name, int partBytes, long expectedBytes = 0) => new(_store, _requests, name, partBytes, expectedBytes);

    /// <summary>Aborts the uploads of an object that a crash left incomplete. Their parts are invisible but cost money.</summary>
    public async Task AbortUploadsAsync(string name, CancellationToken cancellation)
    {
        var key = _prefix + name;
        var found = await _store.AskAsync(
            (client, stop) => client.ListMultipartUploadsAsync(new ListMultipartUploadsRequest { BucketName = _bucket, Prefix = key }, stop),
            0,
            cancellation).ConfigureAwait(false);
        foreach (var upload in (found.MultipartUploads ?? []).Where(upload => upload.Key == key))
        {
            await _store.AskAsync((client, stop) => client.AbortMultipartUploadAsync(_requests.Abort(name, upload.UploadId), stop), 0, cancellation)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Replaces the tags of an object.</summary>
    public Task TagAsync(string name, IEnumerable<KeyValuePair<string, string>> tags, CancellationToken cancellation)
    {
        var tagging = new Tagging { TagSet = [.. tags.Select(tag => new Tag { Key = tag.Key, Value = tag.Value })] };
        return _store.AskAsync(
            (client, stop) =>
                client.PutObjectTaggingAsync(new PutObjectTaggingRequest { BucketName = _bucket, Key = _prefix + name, Tagging = tagging }, stop),
            0,
            cancellation);
    }

    /// <summary>Reads a part of an object.</summary>
    /// <returns>Bytes read; fewer than asked for only at the object's end.</returns>
    /// <exception cref="FileNotFoundException">There is no such object.</exception>
    public async Task<int> ReadAsync(string name, long position, Memory<byte> destination, CancellationToken cancellation)
    {
        try
        {
            return await GetAsync(
                new GetObjectRequest { Key = name, ByteRange = new ByteRange(position, position + destination.Length - 1) },
                (answer, stop) => answer.ResponseStream.ReadAtLeastAsync(destination, destination.Length, throwOnEndOfStream: false, stop).AsTask(),
                cancellation).ConfigureAwait(false);
        }
        catch (S3Exception e) when (e.Status == HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            // The position is the object's end.
            return 0;
        }
    }

    /// <summary>Reads a small object whole.</summary>
    /// <returns>Null where there is none.</returns>
    public async Task<ObjectText?> FindAsync(string name, CancellationToken cancellation)
    {
        try
        {
            return await GetAsync(
                new GetObjectRequest { Key = name },
                async (answer, stop) =>
                {
                    using var bytes = new MemoryStream();
                    await answer.ResponseStream.CopyToAsync(bytes, stop).ConfigureAwait(false);
                    return new ObjectText(bytes.ToArray(), answer.ETag);
                },
                cancellation).ConfigureAwait(false);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Writes a small object, unless another program has changed it since it was read.</summary>
    /// <param name="before">What was read; null where there was no object.</param>
    /// <returns>Whether it is written.</returns>
    /// <remarks>
    /// Stores with conditional writes compare and write atomically. For other stores the object is only read again just before,
    /// which leaves a short race.
    /// </remarks>
    public async Task<bool> TryReplaceAsync(string name, byte[] bytes, ObjectText? before, CancellationToken cancellation)
    {
        if ((await FindAsync(name, cancellation).ConfigureAwait(false))?.Tag != before?.Tag)
        {
            return false;
        }

        try
        {
            await PutAsync(ifMatch: before?.Tag, ifNoneMatch: before is null ? "*" : null).ConfigureAwait(false);
        }
        catch (S3Exception e) when (e.Status == HttpStatusCode.NotImplemented)
        {
            await PutAsync(ifMatch: null, ifNoneMatch: null).ConfigureAwait(false);
        }
        catch (IOException e)
            when (e is FileNotFoundException or S3Exception { Status: HttpStatusCode.PreconditionFailed or HttpStatusCode.Conflict })
        {
            // The conflict may be with this very write: if its response was lost, the retry finds the object already changed.
            return (await FindAsync(name, cancellation).ConfigureAwait(false))?.Bytes.AsSpan().SequenceEqual(bytes) is true;
        }

        return true;

        Task PutAsync(string? ifMatch, string? ifNoneMatch) => _store.AskAsync(
            (client, stop) => client.PutObjectAsync(_requests.Put(name, bytes, ifMatch, ifNoneMatch), stop), bytes.Length, cancellation);
    }

    /// <summary>The objects whose names begin with a prefix.</summary>
    /// <param name="answered">Called after each page of the list.</param>
    public async Task<IReadOnlyList<(string Name, long Size)>> ListAsync(string prefix, Action answered, CancellationToken cancellation)
    {
        var found = new List<(string, long)>();
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = _prefix + prefix, MaxKeys = settings.PageSize };
        do
        {
            var page = await ListPageAsync(request, cancellation).ConfigureAwait(false);
            found.AddRange((page.S3Objects ?? []).Select(one => (one.Key[_prefix.Length..], one.Size ?? 0)));
            request.ContinuationToken = page.IsTruncated == true ? page.NextContinuationToken : null;
            answered();
        }
        while (request.ContinuationToken is not null);

        return found;
    }

    /// <summary>Deletes an object. A missing object is not an error.</summary>
    public async Task DeleteAsync(string name, CancellationToken cancellation)
    {
        try
        {
            await _store.AskAsync(
                (client, stop) => client.DeleteObjectAsync(new DeleteObjectRequest { BucketName = _bucket, Key = _prefix + name }, stop),
                0,
                cancellation).ConfigureAwait(false);
        }
        catch (FileNotFoundException)
        {
            // Amazon S3 does not report a missing object, but other stores do.
        }
    }

    public void Dispose()
    {
        Dispose(true);
        GC.SuppressFinalize(this);
    }

    protected virtual void Dispose(bool disposing)
    {
        if (disposing)
        {
            _store.Dispose();
        }
    }

    /// <summary>Uses separate timeouts for headers and body, so that a silent store is noticed soon and a large object still has time.</summary>
    private async Task<T> GetAsync<T>(
        GetObjectRequest request, Func<GetObjectResponse, CancellationToken, Task<T>> read, CancellationToken cancellation)
    {
        (request.BucketName, request.Key) = (_bucket, _prefix + request.Key);
        using var answer = await _store.AskAsync((client, stop) => client.GetObjectAsync(request, stop), 0, cancellation).ConfigureAwait(false);
        return await _store.ReadAsync(stop => read(answer, stop), answer.ContentLength, cancellation).ConfigureAwait(false);
    }

    private async Task<ListObjectsV2Response> ListPageAsync(ListObjectsV2Request request, CancellationToken cancellation)
    {
        try
        {
            return await _store.AskAsync((client, stop) => client.ListObjectsV2Async(request, stop), 0, cancellation).ConfigureAwait(false);
        }
        catch (FileNotFoundException e)
        {
            throw new IOException(
                $"{e.Message.TrimEnd('.')}, although none was asked for. {names.Url} must be the address of the server alone, without the bucket.",
                e);
        }
    }
}

/// <summary>An object that was read whole.</summary>
/// <param name="Tag">The ETag, which differs for each version of the object.</param>
public sealed record ObjectText(byte[] Bytes, string Tag);
