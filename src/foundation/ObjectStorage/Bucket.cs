using System.Collections.ObjectModel;
using System.Net;

namespace Milena.ObjectStorage;

/// <summary>The objects below a prefix in a bucket of S3, Azure Blob Storage or Google Cloud Storage.</summary>
/// <remarks>
/// Thread-safe. If the store rejects a request or does not respond, methods throw a <see cref="StoreException"/> with
/// advice for the user. An object's name is relative to the prefix; its key is the prefix followed by the name.
/// </remarks>
public abstract class Bucket : IDisposable
{
    /// <summary><see cref="PutAsync"/> sends larger objects in parts of this size. S3 allows 10,000 parts.</summary>
    public const int PartBytes = 8 << 20;

    private static readonly ReadOnlyDictionary<string, string> NoMetadata = ReadOnlyDictionary<string, string>.Empty;

    private readonly BucketSettings _settings;

    private protected Bucket(BucketSettings settings) => _settings = settings;

    /// <summary>The bucket and its store, for messages: <c>the bucket 'lake' at http://minio:9000</c>.</summary>
    public abstract string Where { get; }

    /// <summary>
    /// The URI of the bucket and prefix as query engines expect it, without a trailing slash: <c>s3://lake</c>.
    /// </summary>
    public string Address => $"{Root}/{_settings.Prefix}".TrimEnd('/');

    /// <summary>The <see cref="Address"/> without the prefix.</summary>
    private protected abstract string Root { get; }

    /// <summary>
    /// Whether the store reports that the bucket does not exist. Other errors return false, because credentials often
    /// permit writing but not listing.
    /// </summary>
    public async Task<bool> IsMissingAsync(CancellationToken cancellation)
    {
        try
        {
            await ListPageAsync(_settings.Prefix, token: null, max: 1, cancellation).ConfigureAwait(false);
            return false;
        }
        catch (IOException e)
        {
            return e is StoreException { IsBucketMissing: true };
        }
    }

    /// <summary>Writes an object, replacing any of the same name. Completes when the object is durable.</summary>
    /// <param name="content">A stream that supports <see cref="Stream.Length"/>. It is read once.</param>
    public async Task PutAsync(string name, Stream content, CancellationToken cancellation)
    {
        await using var upload = Upload(name, PartBytes, content.Length);
        await content.CopyToAsync(upload, cancellation).ConfigureAwait(false);
        await upload.CompleteAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Begins an object whose length is not known yet.</summary>
    /// <param name="partBytes">At least <see cref="ObjectUpload.MinPartBytes"/>.</param>
    /// <param name="expectedBytes">A guess of the length, which sizes the first buffer.</param>
    public ObjectUpload Upload(string name, int partBytes, long expectedBytes = 0) =>
        Upload(name, partBytes, expectedBytes, NoMetadata);

    /// <summary>Begins an object that has metadata, which <see cref="CopyWithMetadataAsync"/> returns.</summary>
    /// <param name="metadata">
    /// All stores accept names of lowercase letters and values of printable ASCII, with 2 KB in total.
    /// </param>
    public ObjectUpload Upload(
        string name, int partBytes, long expectedBytes, IReadOnlyDictionary<string, string> metadata) =>
        new(this, GetKey(name), FitPart(partBytes), expectedBytes, metadata);

    /// <summary>
    /// Removes the parts of an object that a crash left incomplete. Only S3 needs it: the other stores remove them
    /// after a week.
    /// </summary>
    public virtual Task AbortUploadsAsync(string name, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Reads a part of an object.</summary>
    /// <returns>Bytes read; fewer than asked for only at the object's end.</returns>
    /// <exception cref="FileNotFoundException">There is no such object.</exception>
    public async Task<int> ReadAsync(
        string name, long position, Memory<byte> destination, CancellationToken cancellation)
    {
        try
        {
            using var response = await GetAsync(
                GetKey(name), (position, position + destination.Length - 1), cancellation).ConfigureAwait(false);
            return await ReadBodyAsync(
                response,
                stop => response.Body.ReadAtLeastAsync(destination, destination.Length, throwOnEndOfStream: false, stop)
                    .AsTask(),
                cancellation).ConfigureAwait(false);
        }
        catch (StoreException e) when (e.Status == HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            // The position is the object's end.
            return 0;
        }
    }

    /// <summary>
    /// Copies an object with one request, so that all bytes are of one version even if it is replaced meanwhile.
    /// </summary>
    /// <returns>The <see cref="ObjectText.Tag"/> of that version.</returns>
    /// <exception cref="FileNotFoundException">There is no such object.</exception>
    public async Task<string> CopyToAsync(string name, Stream destination, CancellationToken cancellation)
    {
        using var response = await GetAsync(GetKey(name), range: null, cancellation).ConfigureAwait(false);
        return await CopyBodyAsync(response, destination, cancellation).ConfigureAwait(false);
    }

    /// <summary>Copies an object like <see cref="CopyToAsync"/>.</summary>
    /// <returns>The metadata of the version that was copied.</returns>
    /// <exception cref="FileNotFoundException">There is no such object, or that version is gone.</exception>
    public async Task<IReadOnlyDictionary<string, string>> CopyWithMetadataAsync(
        string name, Stream destination, CancellationToken cancellation)
    {
        using var response = await GetAsync(GetKey(name), range: null, cancellation).ConfigureAwait(false);
        await CopyBodyAsync(response, destination, cancellation).ConfigureAwait(false);
        return await ReadMetadataAsync(GetKey(name), response, cancellation).ConfigureAwait(false);
    }

    /// <summary>Reads a small object whole.</summary>
    /// <returns>Null where there is none.</returns>
    public async Task<ObjectText?> FindAsync(string name, CancellationToken cancellation)
    {
        try
        {
            using var bytes = new MemoryStream();
            var tag = await CopyToAsync(name, bytes, cancellation).ConfigureAwait(false);
            return new ObjectText(bytes.ToArray(), tag);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Writes a small object, unless another program has changed it since it was read.</summary>
    /// <param name="before">The version that the caller read; null if the object did not exist.</param>
    /// <returns>Whether it is written.</returns>
    /// <remarks>
    /// Stores with conditional writes compare and write atomically. For other stores the object is only read again just
    /// before, which leaves a short race.
    /// </remarks>
    public async Task<bool> TryReplaceAsync(
        string name, byte[] bytes, ObjectText? before, CancellationToken cancellation)
    {
        var current = await FindAsync(name, cancellation).ConfigureAwait(false);
        if (current?.Tag != before?.Tag)
        {
            return false;
        }

        try
        {
            await PutWholeAsync(GetKey(name), bytes, NoMetadata, new Condition(before?.Tag), cancellation)
                .ConfigureAwait(false);
        }
        catch (StoreException e) when (e.Status == HttpStatusCode.NotImplemented)
        {
            await PutWholeAsync(GetKey(name), bytes, NoMetadata, condition: null, cancellation).ConfigureAwait(false);
        }
        catch (IOException e)
            when (e is FileNotFoundException
                or StoreException { Status: HttpStatusCode.PreconditionFailed or HttpStatusCode.Conflict })
        {
            // The conflict may be with this very write: if its response was lost, the retry finds the object already
            // changed.
            current = await FindAsync(name, cancellation).ConfigureAwait(false);
            return current is not null && current.Bytes.AsSpan().SequenceEqual(bytes);
        }

        return true;
    }

    /// <summary>
    /// Whether the store compares and writes atomically for <see cref="TryReplaceAsync"/>. Some ignore the condition.
    /// </summary>
    /// <param name="name">The name of a temporary object that is written and deleted as a probe.</param>
    public async Task<bool> HasConditionsAsync(string name, CancellationToken cancellation)
    {
        var hasRejected = false;
        await PutWholeAsync(GetKey(name), new byte[1], NoMetadata, condition: null, cancellation).ConfigureAwait(false);
        try
        {
            // The object now exists, so a store that supports conditions must reject this create-only write.
            await PutWholeAsync(GetKey(name), new byte[1], NoMetadata, new Condition(Tag: null), cancellation)
                .ConfigureAwait(false);
        }
        catch (StoreException e)
            when (e.Status is HttpStatusCode.PreconditionFailed or HttpStatusCode.Conflict
                or HttpStatusCode.NotImplemented)
        {
            hasRejected = e.Status != HttpStatusCode.NotImplemented;
        }

        await DeleteAsync(name, cancellation).ConfigureAwait(false);
        return hasRejected;
    }

    /// <summary>The objects whose names begin with a prefix.</summary>
    /// <param name="answered">Called after each page of the list.</param>
    public async Task<IReadOnlyList<ListedObject>> ListAsync(
        string prefix, Action answered, CancellationToken cancellation)
    {
        var objects = new List<ListedObject>();
        string? token = null;
        do
        {
            var (page, nextToken) = await ListPageAsync(GetKey(prefix), token, _settings.PageSize, cancellation)
                .ConfigureAwait(false);
            token = nextToken;
            objects.AddRange(
                page.Select(listedObject => listedObject with { Name = listedObject.Name[_settings.Prefix.Length..] }));
            answered();
        }
        while (!string.IsNullOrEmpty(token));

        return objects;
    }

    /// <summary>Deletes an object. A missing object is not an error.</summary>
    public async Task DeleteAsync(string name, CancellationToken cancellation)
    {
        try
        {
            await RemoveAsync(GetKey(name), cancellation).ConfigureAwait(false);
        }
        catch (FileNotFoundException)
        {
            // Amazon S3 does not report a missing object, but other stores do.
        }
    }

    public void Dispose()
    {
        Close();
        GC.SuppressFinalize(this);
    }

    /// <param name="condition">Null to replace whatever is there.</param>
    internal abstract Task PutWholeAsync(
        string key,
        ArraySegment<byte> bytes,
        IReadOnlyDictionary<string, string> metadata,
        Condition? condition,
        CancellationToken cancellation);

    internal abstract Task<IPartWriter> BeginPartsAsync(
        string key, IReadOnlyDictionary<string, string> metadata, CancellationToken cancellation);

    private protected string GetKey(string name) => _settings.Prefix + name;

    /// <summary>Rounds a part size to one that the store accepts.</summary>
    private protected virtual int FitPart(int bytes) => bytes;

    /// <summary>Starts a download. Completes when the response headers have arrived.</summary>
    /// <param name="range">The first and the last byte; null for all.</param>
    private protected abstract Task<Download> GetAsync(
        string key, (long First, long Last)? range, CancellationToken cancellation);

    /// <summary>Returns the metadata of a download. Only Google needs another request for it.</summary>
    private protected virtual Task<IReadOnlyDictionary<string, string>> ReadMetadataAsync(
        string key, Download download, CancellationToken cancellation) => Task.FromResult(download.Metadata);

    /// <returns>Objects with their keys as names, and the token of the next page, if there is one.</returns>
    private protected abstract Task<(IEnumerable<ListedObject> Objects, string? Next)> ListPageAsync(
        string prefix, string? token, int max, CancellationToken cancellation);

    private protected abstract Task RemoveAsync(string key, CancellationToken cancellation);

    private protected abstract void Close();

    /// <summary>Translates an error from reading a response. Returns null if the store did not cause it.</summary>
    private protected virtual IOException? Explain(Exception error)
    {
        var isNetworkError =
            error is IOException or HttpRequestException or TimeoutException or OperationCanceledException;
        return isNetworkError ? StoreException.Unreachable(Where, error) : null;
    }

    /// <returns>The tag of the object's version.</returns>
    private Task<string> CopyBodyAsync(Download response, Stream destination, CancellationToken cancellation) =>
        ReadBodyAsync(
            response,
            async stop =>
            {
                await response.Body.CopyToAsync(destination, stop).ConfigureAwait(false);
                return response.Tag;
            },
            cancellation);

    /// <summary>
    /// Reads a response body with its own size-dependent timeout. The timeout for the headers can thus be short enough
    /// to detect an unresponsive store quickly, while a large download still has enough time.
    /// </summary>
    private Task<T> ReadBodyAsync<T>(
        Download response, Func<CancellationToken, Task<T>> read, CancellationToken cancellation) =>
        Deadline.RunWithTimeoutAsync(
            read,
            _settings.RequestTimeout ?? _settings.AttemptTimeout,
            Math.Max(response.Length, 0),
            Where,
            Explain,
            cancellation);

    /// <summary>A write precondition: the object must have this tag or, if the tag is null, must not exist.</summary>
    internal sealed record Condition(string? Tag);

    /// <param name="Response">Owns the body.</param>
    private protected sealed record Download(Stream Body, long Length, string Tag, IDisposable Response) : IDisposable
    {
        public IReadOnlyDictionary<string, string> Metadata { get; init; } = NoMetadata;

        public void Dispose() => Response.Dispose();
    }
}

/// <summary>An object that was read whole.</summary>
/// <param name="Tag">Differs for each version of the object: its ETag, or its generation at Google.</param>
public sealed record ObjectText(byte[] Bytes, string Tag);

/// <summary>An object as a store lists it.</summary>
public readonly record struct ListedObject(string Name, long Size)
{
    /// <summary>When it was written, by the store's clock. Some stores count whole seconds.</summary>
    public DateTimeOffset Written { get; init; }
}
