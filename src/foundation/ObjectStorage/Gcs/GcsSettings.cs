namespace Milena.ObjectStorage;

/// <summary>The location of a bucket of Google Cloud Storage, and how to access it.</summary>
/// <remarks>
/// Without a key, Google's Application Default Credentials are used. They are never sent to a custom
/// <see cref="BucketSettings.Url"/>, because only Google may receive this machine's identity token.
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
/// <param name="Credentials">A phrase that says how to supply credentials, such as "set gcs.credentials.path".</param>
public sealed record GcsSettingNames(string Bucket, string Credentials);
