using System.Net;
using Azure;
using Azure.Core.Pipeline;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;

namespace Milena.ObjectStorage;

/// <summary>Block blobs in a container of Azure Blob Storage.</summary>
public sealed class AzureBucket : Bucket
{
    /// <summary>The API version is pinned, because a server rejects versions newer than those it supports.</summary>
    private const BlobClientOptions.ServiceVersion Version = BlobClientOptions.ServiceVersion.V2023_11_03;

    private readonly AzureSettings _settings;
    private readonly AzureSettingNames _names;
    private readonly HttpClient _http;
    private readonly BlobContainerClient _container;

    /// <exception cref="StoreException">The settings are wrong.</exception>
    public AzureBucket(AzureSettings settings, AzureSettingNames names)
        : base(settings)
    {
        if (settings.FindProblem(names) is { } problem)
        {
            throw new StoreException(problem, isTemporary: false, null);
        }

        _settings = settings;
        _names = names;
        _http = settings.CreateHttpClient();
        try
        {
            _container = CreateContainerClient();
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            _http.Dispose();
            // The library's message may show a part of the secret.
            throw new StoreException(
                "The connection string is not one of an Azure storage account.", isTemporary: false, null);
        }

        var account = _container.Uri.GetLeftPart(UriPartial.Path);
        Where = $"the container '{settings.Bucket}' at {account[..account.LastIndexOf('/')]}";
    }

    public override string Where { get; }

    private protected override string Root =>
        $"abfss://{_settings.Bucket}@{_settings.Account ?? _container.AccountName}.dfs.core.windows.net";

    internal override Task PutWholeAsync(
        string key,
        ArraySegment<byte> bytes,
        IReadOnlyDictionary<string, string> metadata,
        Condition? condition,
        CancellationToken cancellation)
    {
        var options = new BlobUploadOptions
        {
            Metadata = metadata.ToDictionary(),
            Conditions = condition switch
            {
                null => null,
                { Tag: null } => new BlobRequestConditions { IfNoneMatch = ETag.All },
                _ => new BlobRequestConditions { IfMatch = new ETag(condition.Tag) },
            },
        };
        return RequestAsync(
            stop => _container.GetBlockBlobClient(key).UploadAsync(OpenStream(bytes), options, stop),
            bytes.Count,
            cancellation);
    }

    internal override Task<IPartWriter> BeginPartsAsync(
        string key, IReadOnlyDictionary<string, string> metadata, CancellationToken cancellation) =>
        Task.FromResult<IPartWriter>(new Blocks(this, _container.GetBlockBlobClient(key), metadata));

    private protected override async Task<Download> GetAsync(
        string key, (long First, long Last)? range, CancellationToken cancellation)
    {
        var options = new BlobDownloadOptions();
        if (range is { } bounds)
        {
            options.Range = new HttpRange(bounds.First, bounds.Last - bounds.First + 1);
        }

        var response = await RequestAsync(
            stop => _container.GetBlobClient(key).DownloadStreamingAsync(options, stop), bytes: 0, cancellation)
            .ConfigureAwait(false);
        var result = response.Value;
        return new Download(result.Content, result.Details.ContentLength, result.Details.ETag.ToString("H"), result)
        {
            Metadata = result.Details.Metadata.AsReadOnly(),
        };
    }

    private protected override Task<(IEnumerable<ListedObject> Objects, string? Next)> ListPageAsync(
        string prefix, string? token, int max, CancellationToken cancellation) => RequestAsync(
        async stop =>
        {
            var blobs = _container.GetBlobsAsync(new GetBlobsOptions { Prefix = prefix }, stop);
            var page = await blobs.AsPages(token, max).FirstAsync(stop).ConfigureAwait(false);
            return (page.Values.Select(ToListedObject), page.ContinuationToken);
        },
        bytes: 0,
        cancellation);

    private protected override Task RemoveAsync(string key, CancellationToken cancellation) => RequestAsync(
        stop => _container.GetBlobClient(key)
            .DeleteAsync(DeleteSnapshotsOption.IncludeSnapshots, cancellationToken: stop),
        bytes: 0,
        cancellation);

    private protected override void Close() => _http.Dispose();

    private protected override IOException? Explain(Exception error) => error switch
    {
        // The SDK aggregates the errors of all attempts. Report the last one.
        AggregateException all => Explain(all.InnerExceptions[^1]),
        RequestFailedException { ErrorCode: "BlobNotFound" } =>
            new FileNotFoundException($"An object is missing in {Where}.", error),
        RequestFailedException { Status: not 0 } response => CreateRejection(response),
        RequestFailedException => StoreException.Unreachable(Where, error.InnerException ?? error),
        AuthenticationFailedException => new StoreException(
            $"{Where} needs credentials, and none are found: {_names.Credentials}. ({GetFirstLine(error)})",
            isTemporary: error is not CredentialUnavailableException,
            error),
        _ => base.Explain(error),
    };

    private StoreException CreateRejection(RequestFailedException response)
    {
        var (isTemporary, advice) = ClassifyError(response);
        var reason = GetFirstLine(response).TrimEnd('.');
        var message = $"{Where} responds with {response.Status} {response.ErrorCode}: {reason}.{advice}";
        return new StoreException(message, isTemporary, response)
        {
            Status = (HttpStatusCode)response.Status,
            IsBucketMissing = response.ErrorCode == "ContainerNotFound",
        };
    }

    private static ListedObject ToListedObject(BlobItem item) => new(item.Name, item.Properties.ContentLength ?? 0)
    {
        Written = item.Properties.LastModified ?? DateTimeOffset.UnixEpoch,
    };

    private static string GetFirstLine(Exception error) => error.Message.Split('\n', 2)[0].Trim();

    private static MemoryStream OpenStream(ArraySegment<byte> bytes) =>
        new(bytes.Array!, bytes.Offset, bytes.Count, writable: false);

    private BlobContainerClient CreateContainerClient()
    {
        var options = new BlobClientOptions(Version) { Transport = new HttpClientTransport(_http) };
        options.Retry.MaxRetries = _settings.Retries;
        options.Retry.NetworkTimeout = _settings.AttemptTimeout ?? Timeout.InfiniteTimeSpan;
        options.TransferValidation.Upload.ChecksumAlgorithm = StorageChecksumAlgorithm.MD5;
        if (_settings.ConnectionString is { } text)
        {
            return new BlobContainerClient(text, _settings.Bucket, options);
        }

        var accountUrl = _settings.Url?.TrimEnd('/') ?? $"https://{_settings.Account}.blob.core.windows.net";
        var url = new Uri($"{accountUrl}/{_settings.Bucket}");
        if (_settings.Key is { } key)
        {
            return new BlobContainerClient(url, new StorageSharedKeyCredential(_settings.Account, key), options);
        }

        if (_settings.SasToken is { } token)
        {
            return new BlobContainerClient(url, new AzureSasCredential(token), options);
        }

        return new BlobContainerClient(url, new DefaultAzureCredential(), options);
    }

    private Task<T> RequestAsync<T>(
        Func<CancellationToken, Task<T>> request, long bytes, CancellationToken cancellation) =>
        Deadline.RunWithTimeoutAsync(request, _settings.RequestTimeout, bytes, Where, Explain, cancellation);

    private (bool IsTemporary, string Advice) ClassifyError(RequestFailedException response) =>
        (response.ErrorCode, response.Status) switch
        {
            ("ContainerNotFound", _) => (false, $" Create it, or change {_names.Bucket}."),
            ("ServerBusy", _) or (_, 429) => (true, " The store is overloaded."),
            // InvalidBlockList: another writer committed the same blob, which discarded this writer's staged blocks.
            ("InvalidBlockList", _) or (_, 408 or (>= 500 and not 501)) => (true, ""),
            ("Md5Mismatch", _) => (true, " The bytes were damaged on their way."),
            (_, 401 or 403) => (false,
                $" Check the credentials ({_names.Credentials}), and that they have the role Storage Blob Data Contributor."),
            _ => (false, ""),
        };

    private sealed class Blocks(AzureBucket bucket, BlockBlobClient blob, IReadOnlyDictionary<string, string> metadata)
        : IPartWriter
    {
        private readonly List<string> _ids = [];

        public async Task AddAsync(ArraySegment<byte> part, CancellationToken cancellation)
        {
            // A random id keeps the blocks of two writers of one object apart.
            var id = Convert.ToBase64String(Guid.NewGuid().ToByteArray());
            await bucket.RequestAsync(
                stop => blob.StageBlockAsync(id, OpenStream(part), new BlockBlobStageBlockOptions(), stop), part.Count,
                cancellation)
                .ConfigureAwait(false);
            _ids.Add(id);
        }

        public async Task CompleteAsync(ArraySegment<byte> last, CancellationToken cancellation)
        {
            await AddAsync(last, cancellation).ConfigureAwait(false);
            var options = new CommitBlockListOptions { Metadata = metadata.ToDictionary() };
            await bucket.RequestAsync(stop => blob.CommitBlockListAsync(_ids, options, stop), bytes: 0, cancellation)
                .ConfigureAwait(false);
        }

        /// <summary>
        /// Does nothing, because Azure has no abort request. Azure discards uncommitted blocks when the blob is written
        /// again, or after a week.
        /// </summary>
        public Task AbortAsync(CancellationToken cancellation) => Task.CompletedTask;
    }
}
