using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Microsoft.Extensions.Logging;
using Milena.Connect.Api;

namespace Milena.Connectors.S3;

/// <summary>The bucket into which objects are written. Thread-safe.</summary>
internal sealed partial class ObjectStore : IDisposable
{
    /// <summary>The timeout of one request, which sends at most one part.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan ConnectPatience = TimeSpan.FromSeconds(10);

    private readonly AmazonS3Client _client;
    private readonly string _bucket;
    private readonly StoreErrors _errors;
    private readonly ObjectNotes _notes;
    private readonly ILogger _log;

    /// <summary>Set when the store or the credentials do not allow listing incomplete uploads.</summary>
    private volatile bool _cannotList;

    /// <exception cref="ConfigException">Settings contradict each other.</exception>
    public ObjectStore(ConfigValues config, ILogger log)
    {
        _log = log;
        _bucket = config.GetString(StoreConfig.Bucket);
        _notes = new ObjectNotes(config);
        PartSize = config.GetInt(StoreConfig.PartSize);
        var client = ClientConfigOf(config);
        _errors = new StoreErrors(_bucket, client.ServiceURL ?? $"Amazon S3 in {config.GetString(StoreConfig.Region)}");
        _client = CredentialsOf(config) is { } credentials ? new AmazonS3Client(credentials, client) : new AmazonS3Client(client);
    }

    public int PartSize { get; }

    /// <summary>A description of the store and the bucket, for messages.</summary>
    public string Where => _errors.Where;

    /// <returns>False only if the store says that the bucket does not exist. Many credentials may write objects but not list them.</returns>
    public async Task<bool> HasBucketAsync(CancellationToken cancellation)
    {
        try
        {
            await _client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = _bucket, MaxKeys = 1 }, cancellation);
            return true;
        }
        catch (AmazonS3Exception e)
        {
            return e.ErrorCode != StoreErrors.NoBucket;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && _errors.Explain(e) is not null)
        {
            return true;
        }
    }

    /// <exception cref="RetriableException">The store is unavailable or overloaded.</exception>
    /// <exception cref="ConnectException">The store refuses.</exception>
    public Task PutAsync(string key, ArraySegment<byte> bytes, CancellationToken cancellation) => AskAsync(
        () =>
        {
            var request = new PutObjectRequest { BucketName = _bucket, Key = key, InputStream = StreamOf(bytes), UseChunkEncoding = false };
            _notes.Add(request);
            return _client.PutObjectAsync(request, cancellation);
        },
        cancellation);

    /// <inheritdoc cref="PutAsync"/>
    /// <returns>The id of the multipart upload.</returns>
    public async Task<string> BeginAsync(string key, CancellationToken cancellation)
    {
        var request = new InitiateMultipartUploadRequest { BucketName = _bucket, Key = key };
        _notes.Add(request);
        return (await AskAsync(() => _client.InitiateMultipartUploadAsync(request, cancellation), cancellation)).UploadId;
    }

    /// <inheritdoc cref="PutAsync"/>
    /// <param name="number">From 1.</param>
    public async Task<PartETag> PutPartAsync(string key, string upload, int number, ArraySegment<byte> bytes, CancellationToken cancellation)
    {
        var response = await AskAsync(
            () =>
            {
                var request = new UploadPartRequest
                {
                    BucketName = _bucket,
                    Key = key,
                    UploadId = upload,
                    PartNumber = number,
                    InputStream = StreamOf(bytes),
                    PartSize = bytes.Count,
                    UseChunkEncoding = false
                };
                _notes.Add(request);
                return _client.UploadPartAsync(request, cancellation);
            },
            cancellation);
        return new PartETag(number, response.ETag);
    }

    /// <inheritdoc cref="PutAsync"/>
    public Task CompleteAsync(string key, string upload, List<PartETag> parts, CancellationToken cancellation) =>
        AskAsync(
            () => _client.CompleteMultipartUploadAsync(
                new CompleteMultipartUploadRequest { BucketName = _bucket, Key = key, UploadId = upload, PartETags = parts }, cancellation),
            cancellation);

    /// <inheritdoc cref="PutAsync"/>
    public Task AbortAsync(string key, string upload, CancellationToken cancellation) =>
        AskAsync(
            () => _client.AbortMultipartUploadAsync(
                new AbortMultipartUploadRequest { BucketName = _bucket, Key = key, UploadId = upload }, cancellation),
            cancellation);

    /// <summary>Aborts the uploads of an object that a crash left incomplete. Their parts are invisible but cost money.</summary>
    /// <exception cref="RetriableException">The store is unavailable or overloaded.</exception>
    public async Task RemovePartsAsync(string key, CancellationToken cancellation)
    {
        if (_cannotList)
        {
            return;
        }

        try
        {
            var found = await AskAsync(
                () => _client.ListMultipartUploadsAsync(new ListMultipartUploadsRequest { BucketName = _bucket, Prefix = key }, cancellation),
                cancellation);
            foreach (var upload in (found.MultipartUploads ?? []).Where(upload => upload.Key == key))
            {
                await AbortAsync(key, upload.UploadId, cancellation);
            }
        }
        catch (ConnectException e) when (e is not RetriableException)
        {
            _cannotList = true;
            KeepsParts(_log, e.Message);
        }
    }

    /// <inheritdoc cref="PutAsync"/>
    public Task TagAsync(string key, IEnumerable<KeyValuePair<string, string>> tags, CancellationToken cancellation)
    {
        var set = tags.Select(tag => new Tag { Key = tag.Key, Value = tag.Value }).ToList();
        return AskAsync(
            () => _client.PutObjectTaggingAsync(
                new PutObjectTaggingRequest { BucketName = _bucket, Key = key, Tagging = new Tagging { TagSet = set } }, cancellation),
            cancellation);
    }

    public void Dispose() => _client.Dispose();

    private static MemoryStream StreamOf(ArraySegment<byte> bytes) => new(bytes.Array!, bytes.Offset, bytes.Count, writable: false);

    private async Task<T> AskAsync<T>(Func<Task<T>> request, CancellationToken cancellation)
    {
        try
        {
            return await request();
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && _errors.Explain(e) is { } reason)
        {
            throw reason;
        }
    }

    /// <remarks>
    /// Optional checksums and chunked bodies are off, because not all of MinIO, Ceph, R2 and others support them. The signature covers the body.
    /// </remarks>
    private static AmazonS3Config ClientConfigOf(ConfigValues config)
    {
        var (region, accelerates) = (config.GetString(StoreConfig.Region), config.GetBoolean(StoreConfig.Accelerates));
        var client = new AmazonS3Config
        {
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            ForcePathStyle = config.GetBoolean(StoreConfig.PathStyle) && !accelerates,
            UseAccelerateEndpoint = accelerates,
            MaxErrorRetry = config.GetInt(StoreConfig.Retries),
            ThrottleRetries = false,
            Timeout = Patience,
            ConnectTimeout = ConnectPatience,
        };
        if (config.Find(StoreConfig.Url) is { Length: > 0 } url)
        {
            client.ServiceURL = url;
            client.AuthenticationRegion = region;
        }
        else
        {
            client.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }

        if (config.Find(StoreConfig.ProxyUrl) is { Length: > 0 } proxy)
        {
            var at = new Uri(proxy);
            (client.ProxyHost, client.ProxyPort) = (at.Host, at.Port);
            var user = config.Find(StoreConfig.ProxyUser) ?? Uri.UnescapeDataString(at.UserInfo.Split(':')[0]);
            if (user.Length > 0)
            {
                client.ProxyCredentials = new System.Net.NetworkCredential(
                    user,
                    config.Find(StoreConfig.ProxyPassword)
                        ?? Uri.UnescapeDataString(at.UserInfo[(at.UserInfo.IndexOf(':', StringComparison.Ordinal) + 1)..]));
            }
        }

        return client;
    }

    /// <returns>Null to let Amazon's client find the credentials itself.</returns>
    private static AWSCredentials? CredentialsOf(ConfigValues config) => (config.Find(StoreConfig.KeyId), config.Find(StoreConfig.Secret)) switch
    {
        ({ Length: > 0 } id, { Length: > 0 } secret) => new BasicAWSCredentials(id, secret),
        ({ Length: > 0 }, _) => throw new ConfigException($"{StoreConfig.KeyId} needs {StoreConfig.Secret}."),
        (_, { Length: > 0 }) => throw new ConfigException($"{StoreConfig.Secret} needs {StoreConfig.KeyId}."),
        _ => SinkConfig.ClassName(config.GetString(StoreConfig.Provider)) == "AnonymousCredentialsProvider" ? new AnonymousAWSCredentials() : null,
    };

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Parts of objects that were sent before a crash stay in the store, because it does not list them. "
            + "A lifecycle rule can remove them. {Reason}")]
    private static partial void KeepsParts(ILogger log, string reason);
}
