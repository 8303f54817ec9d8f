using Milena.ObjectStorage;

namespace Milena.Tier;

/// <summary>A store in an S3 bucket. Its settings have the names of the S3 connector's, with the prefix <c>milena.tier.</c></summary>
public sealed class S3TierStore(S3Settings settings) : S3Bucket(settings, Names), ITierStore
{
    public const string UrlName = "milena.tier.store.url";
    public const string RegionName = "milena.tier.s3.region";
    public const string PathStyleName = "milena.tier.s3.path.style.access.enabled";
    public const string KeyIdName = "milena.tier.aws.access.key.id";
    public const string SecretName = "milena.tier.aws.secret.access.key";

    private static readonly S3SettingNames Names =
        new("milena.tier.url", UrlName, RegionName, $"set {KeyIdName} and {SecretName}, or the variables that Amazon's tools read");

    Task<IReadOnlyList<StoredObject>> ITierStore.ListAsync(string prefix, CancellationToken cancellation) =>
        ((ITierStore)this).ListAsync(prefix, () => { }, cancellation);

    async Task<IReadOnlyList<StoredObject>> ITierStore.ListAsync(string prefix, Action answered, CancellationToken cancellation) =>
        [.. (await ListAsync(prefix, answered, cancellation).ConfigureAwait(false)).Select(one => new StoredObject(one.Name, one.Size))];
}
