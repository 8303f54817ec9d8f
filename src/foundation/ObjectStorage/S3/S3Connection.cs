using Amazon;
using Amazon.Runtime;
using Amazon.S3;

namespace Milena.ObjectStorage;

/// <summary>
/// Sends requests to an S3 bucket, with region discovery, timeouts and error translation. Thread-safe.
/// </summary>
/// <remarks>Amazon's library is loaded by the first request, so that programs start without it.</remarks>
internal sealed class S3Connection(S3Settings settings, S3SettingNames names) : IDisposable
{
    /// <summary>The default of Amazon's own tools. Many other stores know no other region.</summary>
    private const string FallbackRegion = "us-east-1";

    private readonly S3Errors _errors = new(settings, names);
    private readonly Dictionary<string, AmazonS3Client> _clients = [];
    private volatile string _region = settings.Region ?? S3Settings.DefaultRegion;

    /// <summary>True while no region is set and the store has not accepted one.</summary>
    private volatile bool _isRegionGuessed = settings.Region is null;

    public string Where => _errors.DescribeBucket(_region);

    /// <param name="request">Makes a new request each time, because it is called again for another region.</param>
    /// <param name="bytes">The most bytes that the request transfers. Larger requests get a longer timeout.</param>
    public async Task<T> RequestAsync<T>(
        Func<AmazonS3Client, CancellationToken, Task<T>> request, long bytes, CancellationToken cancellation)
    {
        var isRegionGuessed = _isRegionGuessed;
        var firstRegion = _region;
        string? reportedRegion;
        try
        {
            return await SendToRegionAsync(firstRegion).ConfigureAwait(false);
        }
        catch (StoreException e) when (_errors.MayBeCausedByWrongRegion(e))
        {
            reportedRegion = S3Errors.FindReportedRegion(e);
            if (reportedRegion is null && isRegionGuessed)
            {
                try
                {
                    return await SendToRegionAsync(FallbackRegion).ConfigureAwait(false);
                }
                catch (StoreException fallbackError) when (_errors.MayBeCausedByWrongRegion(fallbackError))
                {
                    // If this response names no region either, the first error is reported.
                    reportedRegion = S3Errors.FindReportedRegion(fallbackError);
                }
            }

            if (reportedRegion is null || reportedRegion == firstRegion)
            {
                throw;
            }
        }

        return await SendToRegionAsync(reportedRegion).ConfigureAwait(false);

        async Task<T> SendToRegionAsync(string region)
        {
            try
            {
                var result = await RunWithDeadlineAsync(
                    stop => request(GetOrCreateClient(region), stop),
                    region,
                    bytes,
                    cancellation).ConfigureAwait(false);
                ConfirmRegion(region);
                return result;
            }
            catch (FileNotFoundException)
            {
                // A "no such key" response proves that the region was right.
                ConfirmRegion(region);
                throw;
            }
        }
    }

    public void Dispose()
    {
        lock (_clients)
        {
            foreach (var client in _clients.Values)
            {
                client.Dispose();
            }
        }
    }

    private void ConfirmRegion(string region)
    {
        _region = region;
        _isRegionGuessed = false;
    }

    private Task<T> RunWithDeadlineAsync<T>(
        Func<CancellationToken, Task<T>> work, string region, long bytes, CancellationToken cancellation) =>
        Deadline.RunWithTimeoutAsync(
            work,
            settings.RequestTimeout,
            bytes,
            _errors.DescribeBucket(region),
            e => _errors.TranslateError(region, e),
            cancellation);

    private AmazonS3Client GetOrCreateClient(string region)
    {
        lock (_clients)
        {
            if (!_clients.TryGetValue(region, out var client))
            {
                client = CreateClient(region);
                _clients[region] = client;
            }

            return client;
        }
    }

    private AmazonS3Client CreateClient(string region)
    {
        var config = new AmazonS3Config
        {
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            ForcePathStyle = settings.PathStyle && !settings.Accelerates,
            UseAccelerateEndpoint = settings.Accelerates,
            MaxErrorRetry = settings.Retries,
            ThrottleRetries = false,
            ConnectTimeout = Deadline.ConnectTimeout,
        };
        if (settings.AttemptTimeout is { } timeout)
        {
            config.Timeout = timeout;
        }

        if (settings.Url is { } url)
        {
            config.ServiceURL = url;
            config.AuthenticationRegion = region;
        }
        else
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }

        if (settings.Proxy is { } proxy)
        {
            config.ProxyHost = proxy.Host;
            config.ProxyPort = proxy.Port;
            config.ProxyCredentials = settings.ProxyLogin;
        }

        if (settings.KeyId is { } id)
        {
            return new AmazonS3Client(new BasicAWSCredentials(id, settings.Secret), config);
        }

        if (settings.IsAnonymous)
        {
            return new AmazonS3Client(new AnonymousAWSCredentials(), config);
        }

        return new AmazonS3Client(config);
    }
}
