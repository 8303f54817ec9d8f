namespace Milena.ObjectStorage;

/// <summary>
/// A place in a bucket as users write it: <c>s3://bucket/prefix</c>, <c>az://container/prefix</c> or
/// <c>gs://bucket/prefix</c>.
/// </summary>
/// <param name="Prefix">Empty, or with a slash at its end.</param>
public sealed record BucketAddress(string Scheme, string Bucket, string Prefix)
{
    public const string S3 = "s3";
    public const string Azure = "az";
    public const string Gcs = "gs";

    /// <summary>For messages that say what an address looks like.</summary>
    public const string Examples = "s3://bucket/prefix, az://container/prefix or gs://bucket/prefix";

    /// <summary>Whether the text begins with the scheme of a store, even if the rest is wrong.</summary>
    public static bool HasScheme(string text) =>
        text.Split(':', 2) is [var scheme, _] && scheme.ToLowerInvariant() is S3 or Azure or Gcs;

    /// <returns>Null if the text is no such address.</returns>
    public static BucketAddress? Parse(string text)
    {
        // "s3://bucket/a/b" splits into "s3:", "", "bucket" and "a/b".
        var parts = text.Split('/', 4);
        if (parts is not [$"{S3}:" or $"{Azure}:" or $"{Gcs}:", "", { Length: > 0 } bucket, ..]
            || bucket.AsSpan().IndexOfAny("@:?#%") >= 0)
        {
            return null;
        }

        var prefix = parts.Length > 3 ? parts[3].Trim('/') : "";
        // Azure's tools accept a SAS token after '?'. Reject it, or the secret would appear in object names and
        // messages.
        var scheme = parts[0][..^1];
        if (scheme == Azure && prefix.Contains('?', StringComparison.Ordinal))
        {
            return null;
        }

        return new BucketAddress(scheme, bucket, prefix.Length > 0 ? $"{prefix}/" : "");
    }

    /// <summary>
    /// Whether the address may embed credentials (user info or a SAS signature). Messages must not show such an
    /// address.
    /// </summary>
    public static bool MayHoldCredentials(string text) =>
        text.Contains('@', StringComparison.Ordinal) || text.Contains("sig=", StringComparison.Ordinal);

    public override string ToString() => $"{Scheme}://{Bucket}/{Prefix}".TrimEnd('/');
}
