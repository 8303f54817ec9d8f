using Amazon.Runtime;
using Amazon.S3;

namespace Milena.ObjectStorage;

/// <summary>The location of a bucket, and how to access it.</summary>
public sealed record S3Settings : BucketSettings
{
    /// <summary>The region that is tried first if none is set. It is the default of Confluent's S3 connector.</summary>
    public const string DefaultRegion = "us-west-2";

    /// <summary>The configured region, or null. If the store reports another region, that region is used.</summary>
    public string? Region { get; init; }

    /// <summary>Whether the bucket is named in the path of URLs, and not in the host name.</summary>
    public bool PathStyle { get; init; } = true;

    /// <summary>Whether Amazon's accelerated endpoint is used. It overrides <see cref="PathStyle"/>.</summary>
    public bool Accelerates { get; init; }

    /// <summary>The access key for <see cref="Secret"/>; null to find credentials as Amazon's tools do.</summary>
    public string? KeyId { get; init; }

    public string? Secret { get; init; }

    /// <summary>Whether requests without a <see cref="KeyId"/> are sent unsigned.</summary>
    public bool IsAnonymous { get; init; }

    /// <summary>The canned ACL to apply to each object that is written.</summary>
    public string? Acl { get; init; }

    /// <summary>How the store encrypts objects: <c>AES256</c> or <c>aws:kms</c>.</summary>
    public string? Encryption { get; init; }

    /// <summary>The id of the AWS KMS key, for <c>aws:kms</c>.</summary>
    public string? KmsKey { get; init; }

    /// <summary>
    /// The user's own key for the objects that are written, in Base64. It overrides <see cref="Encryption"/>.
    /// </summary>
    public string? CustomerKey { get; init; }

    /// <summary>
    /// The region and endpoint that environment variables or a profile set for Amazon's tools; null if not set.
    /// </summary>
    /// <remarks>
    /// The EC2 instance metadata is not queried for the region, because that takes long on other machines.
    /// </remarks>
    public static (string? Region, string? Url) OfAmazonsTools()
    {
        var region = FindEnvironmentVariable("AWS_REGION")
            ?? FindEnvironmentVariable("AWS_DEFAULT_REGION")
            ?? FallbackRegionFactory.GetRegionEndpoint(includeInstanceMetadata: false)?.SystemName;
        var config = new AmazonS3Config { DefaultConfigurationMode = DefaultConfigurationMode.Standard };
        return (region, config.ServiceURL?.TrimEnd('/'));
    }

    private static string? FindEnvironmentVariable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}

/// <summary>
/// The names under which users set the <see cref="S3Settings"/>, for error messages that say what to do.
/// </summary>
/// <param name="Credentials">A phrase that says how to supply credentials: "set the variable AWS_PROFILE".</param>
/// <param name="Rights">The permissions that the program needs.</param>
public sealed record S3SettingNames(
    string Bucket, string Url, string Region, string Credentials,
    string Rights = "s3:ListBucket, s3:GetObject, s3:PutObject, s3:DeleteObject and s3:AbortMultipartUpload");
