namespace Milena.ObjectStorage;

/// <summary>The location of a bucket of Google Cloud Storage, and how to access it.</summary>
/// <remarks>
/// Without a key, credentials are looked for where Google's tools do. A server with a <see cref="BucketSettings.Url"/>
/// gets none then, because the token of the machine's identity must reach Google alone.
/// </remarks>
public sealed record GcsSettings : BucketSettings
{
    /// <summary>The key of a service account, in Google's JSON.</summary>
    public string? KeyJson { get; init; }

    /// <summary>A file with such a key. <see cref="KeyJson"/> overrides it.</summary>
    public string? KeyPath { get; init; }
}

/// <summary>
/// The names under which users set the <see cref="GcsSettings"/>, for error messages that say what to do.
/// </summary>
/// <param name="Credentials">A half sentence, such as "set gcs.credentials.path".</param>
public sealed record GcsSettingNames(string Bucket, string Credentials);
