using Amazon.Runtime;
using Amazon.S3;

namespace Milena.ObjectStorage;

/// <summary>The location of a bucket, and how to access it.</summary>
public sealed record S3Settings
{
    public required string Bucket { get; init; }

    /// <summary>What the names of all objects begin with: empty, or with a slash at its end.</summary>
    public required string Prefix { get; init; }

    /// <summary>The URL of a store other than Amazon's; null for Amazon's.</summary>
    public string? Url { get; init; }

    public required string Region { get; init; }

    /// <summary>Whether the bucket is named in the path of URLs, and not in the host name.</summary>
    public bool PathStyle { get; init; } = true;

    /// <summary>The access key for <see cref="Secret"/>; null to find credentials as Amazon's tools do.</summary>
    public string? KeyId { get; init; }

    public string? Secret { get; init; }

    /// <summary>How often a request is retried after a temporary refusal or no response.</summary>
    public int Retries { get; init; } = 2;

    /// <summary>How many objects are listed with one request. Stores give no more than 1000.</summary>
    public int PageSize { get; init; } = 1000;

    /// <summary>The timeout of a small request, including its retries. Large requests get more time. Null for no timeout.</summary>
    public TimeSpan? Patience { get; init; }

    /// <summary>The region and endpoint that environment variables or a profile set for Amazon's tools; null if not set.</summary>
    /// <remarks>The EC2 instance metadata is not queried for the region, because that takes long on other machines.</remarks>
    public static (string? Region, string? Url) OfAmazonsTools()
    {
        var region = Variable("AWS_REGION")
            ?? Variable("AWS_DEFAULT_REGION")
            ?? FallbackRegionFactory.GetRegionEndpoint(includeInstanceMetadata: false)?.SystemName;
        return (region, new AmazonS3Config { DefaultConfigurationMode = DefaultConfigurationMode.Standard }.ServiceURL?.TrimEnd('/'));
    }

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}

/// <summary>The names under which users set the <see cref="S3Settings"/>, for error messages that say what to do.</summary>
/// <param name="Credentials">A half sentence, such as "set the variable AWS_PROFILE".</param>
public sealed record S3SettingNames(string Bucket, string Url, string Region, string Credentials);
