using Amazon.Runtime;
using Amazon.S3;

namespace Milena.ObjectStorage;

/// <summary>Where a bucket is, and the way in.</summary>
public sealed record S3Settings
{
    public required string Bucket { get; init; }

    /// <summary>What the names of all objects begin with: empty, or with a slash at its end.</summary>
    public required string Prefix { get; init; }

    /// <summary>Of another store than Amazon's; null for Amazon's.</summary>
    public string? Url { get; init; }

    public required string Region { get; init; }

    /// <summary>Whether the bucket stands in the path of URLs, and not in the host's name.</summary>
    public bool PathStyle { get; init; } = true;

    /// <summary>With <see cref="Secret"/>; null to look where Amazon's tools do.</summary>
    public string? KeyId { get; init; }

    public string? Secret { get; init; }

    /// <summary>How often a request is repeated that the store has refused for the moment, or not answered.</summary>
    public int Retries { get; init; } = 2;

    /// <summary>How many objects are listed with one request. Stores give no more than 1000.</summary>
    public int PageSize { get; init; } = 1000;

    /// <summary>How long a request may take that moves few bytes, with its repetitions. Large ones get more. Without it, only the caller ends requests.</summary>
    public TimeSpan? Patience { get; init; }

    /// <summary>The region and the store's address that variables or a profile give to Amazon's tools; null where they give none.</summary>
    /// <remarks>A virtual machine of Amazon's is not asked for its region: elsewhere, the question takes long.</remarks>
    public static (string? Region, string? Url) OfAmazonsTools()
    {
        var region = Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION") ?? FallbackRegionFactory.GetRegionEndpoint(includeInstanceMetadata: false)?.SystemName;
        return (region, new AmazonS3Config { DefaultConfigurationMode = DefaultConfigurationMode.Standard }.ServiceURL?.TrimEnd('/'));
    }

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}

/// <summary>How users set what <see cref="S3Settings"/> has, for errors that say what to do.</summary>
/// <param name="Credentials">A half sentence, such as "set the variable AWS_PROFILE".</param>
public sealed record S3SettingNames(string Bucket, string Url, string Region, string Credentials);
