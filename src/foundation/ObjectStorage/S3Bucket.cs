using System.Buffers;
using System.Net;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace Milena.ObjectStorage;

/// <summary>Objects in a bucket of S3, or of a server that speaks its protocol.</summary>
/// <remarks>
/// Thread-safe. A refusal or a missing response is an <see cref="IOException"/> that says what to do. Amazon's library is loaded by the first
/// request, so that programs start without it.
/// </remarks>
public class S3Bucket : IDisposable
{
    /// <summary>Larger objects are sent in parts of this size. S3 takes 10,000 of them.</summary>
    public const int PartBytes = 8 << 20;

    /// <summary>Transfers slower than this time out.</summary>
    private const double LeastBytesPerSecond = 50_000;

    private static readonly TimeSpan ConnectPatience = TimeSpan.FromSeconds(10);

    private readonly string _bucket;
    private readonly string _prefix;
    private readonly int _pageSize;
    private readonly TimeSpan? _patience;
    private readonly S3SettingNames _names;
    private readonly S3Errors _errors;
    private readonly Lazy<AmazonS3Client> _client;

    public S3Bucket(S3Settings settings, S3SettingNames names)
    {
        (_bucket, _prefix, _pageSize, _patience, _names) = (settings.Bucket, settings.Prefix, settings.PageSize, settings.Patience, names);
        _errors = new S3Errors(settings, names);
        _client = new Lazy<AmazonS3Client>(() => Connect(settings), LazyThreadSafetyMode.PublicationOnly);
    }

    /// <summary>Writes an object, replacing any of the same name. Completes when the object is durable.</summary>
    /// <param name="content">Knows its length, and is read once.</param>
    public async Task PutAsync(string name, Stream content, CancellationToken cancellation)
    {
        var size = (int)Math.Clamp(content.Length, 1, PartBytes);
        var buffer = ArrayPool<byte>.Shared.Rent(size);
        try
        {
            await using var upload = Upload(name);
            var read = await ReadPartAsync().ConfigureAwait(false);
            for (; read == PartBytes; read = await ReadPartAsync().ConfigureAwait(false))
            {
                await upload.SendAsync(new ArraySegment<byte>(buffer, 0, read), cancellation).ConfigureAwait(false);
            }

            await upload.CompleteAsync(new ArraySegment<byte>(buffer, 0, read), cancellation).ConfigureAwait(false);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        ValueTask<int> ReadPartAsync() => content.ReadAtLeastAsync(buffer.AsMemory(0, size), size, throwOnEndOfStream: false, cancellation);
    }

    /// <summary>Begins an object whose length is not known yet. When complete, it replaces any object of the same name.</summary>
    public ObjectUpload Upload(string name) => new(this, _bucket, _prefix + name);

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
        catch (IOException e) when (e.InnerException is AmazonS3Exception { StatusCode: HttpStatusCode.RequestedRangeNotSatisfiable })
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
            await PutAsync(new PutObjectRequest { IfMatch = before?.Tag, IfNoneMatch = before is null ? "*" : null }).ConfigureAwait(false);
        }
        catch (IOException e) when (e.InnerException is AmazonS3Exception { StatusCode: HttpStatusCode.NotImplemented })
        {
            await PutAsync(new PutObjectRequest()).ConfigureAwait(false);
        }
        catch (IOException e)
            when (e is FileNotFoundException
                || e.InnerException is AmazonS3Exception { StatusCode: HttpStatusCode.PreconditionFailed or HttpStatusCode.Conflict })
        {
            // The conflict may be with this very write: if its response was lost, the retry finds the object already changed.
            return (await FindAsync(name, cancellation).ConfigureAwait(false))?.Bytes.AsSpan().SequenceEqual(bytes) is true;
        }

        return true;

        Task PutAsync(PutObjectRequest request)
        {
            (request.BucketName, request.Key, request.UseChunkEncoding) = (_bucket, _prefix + name, false);
            request.InputStream = new MemoryStream(bytes, writable: false);
            return AskAsync((client, stop) => client.PutObjectAsync(request, stop), bytes.Length, cancellation);
        }
    }

    /// <summary>The objects whose names begin with a prefix.</summary>
    /// <param name="answered">Called after each page of the list.</param>
    public async Task<IReadOnlyList<(string Name, long Size)>> ListAsync(string prefix, Action answered, CancellationToken cancellation)
    {
        var found = new List<(string, long)>();
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = _prefix + prefix, MaxKeys = _pageSize };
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
            await AskAsync(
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
        if (disposing && _client.IsValueCreated)
        {
            _client.Value.Dispose();
        }
    }

    /// <param name="bytes">The most bytes that the request transfers. Larger requests get a longer timeout.</param>
    internal async Task<T> AskAsync<T>(Func<AmazonS3Client, CancellationToken, Task<T>> request, long bytes, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var patience = _patience is { } least ? least + TimeSpan.FromSeconds(bytes / LeastBytesPerSecond) : Timeout.InfiniteTimeSpan;
        stop.CancelAfter(patience);
        try
        {
            return await request(_client.Value, stop.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (stop.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw _errors.Silence(patience, e);
        }
        catch (Exception e) when (_errors.Explain(e) is { } reason)
        {
            throw reason;
        }
    }

    /// <summary>Uses separate timeouts for headers and body, so that a silent store is noticed soon and a large object still has time.</summary>
    private async Task<T> GetAsync<T>(
        GetObjectRequest request, Func<GetObjectResponse, CancellationToken, Task<T>> read, CancellationToken cancellation)
    {
        (request.BucketName, request.Key) = (_bucket, _prefix + request.Key);
        using var answer = await AskAsync((client, stop) => client.GetObjectAsync(request, stop), 0, cancellation).ConfigureAwait(false);
        return await AskAsync((_, stop) => read(answer, stop), answer.ContentLength, cancellation).ConfigureAwait(false);
    }

    private async Task<ListObjectsV2Response> ListPageAsync(ListObjectsV2Request request, CancellationToken cancellation)
    {
        try
        {
            return await AskAsync((client, stop) => client.ListObjectsV2Async(request, stop), 0, cancellation).ConfigureAwait(false);
        }
        catch (FileNotFoundException e)
        {
            throw new IOException(
                $"{e.Message.TrimEnd('.')}, although none was asked for. {_names.Url} must be the address of the server alone, without the bucket.",
                e);
        }
    }

    /// <remarks>Requests are as plain as the protocol allows, without the newer checksums and chunked bodies that not every store takes.</remarks>
    private static AmazonS3Client Connect(S3Settings settings)
    {
        var config = new AmazonS3Config
        {
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            ForcePathStyle = settings.PathStyle,
            MaxErrorRetry = settings.Retries,
            ThrottleRetries = false,
            ConnectTimeout = ConnectPatience,
        };
        if (settings.Url is { } url)
        {
            (config.ServiceURL, config.AuthenticationRegion) = (url, settings.Region);
        }
        else
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(settings.Region);
        }

        return settings.KeyId is { } id ? new AmazonS3Client(new BasicAWSCredentials(id, settings.Secret), config) : new AmazonS3Client(config);
    }
}

/// <summary>An object that was read whole.</summary>
/// <param name="Tag">The ETag, which differs for each version of the object.</param>
public sealed record ObjectText(byte[] Bytes, string Tag);
