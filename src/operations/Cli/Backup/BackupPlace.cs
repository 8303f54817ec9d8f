using System.CommandLine;
using Milena.ObjectStorage;
using Milena.Operations.Backup;

namespace Milena.Cli.Backup;

/// <summary>The argument that says where a backup is, and the options of buckets.</summary>
internal sealed class BackupPlace(string name, string description)
{
    private const string EndpointName = "--endpoint-url";
    private const string RegionName = "--region";

    /// <summary>How long a store may stay silent.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly S3SettingNames Names = new(
        "the address",
        EndpointName,
        RegionName,
        "set the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE to the name of a profile");

    private readonly Argument<string> _address = new(name) { Description = $"a folder or s3://bucket/prefix, {description}" };
    private readonly Option<string?> _endpoint = new(EndpointName)
    {
        HelpName = "URL",
        Description = "an object store that is not Amazon's  (default: the variable AWS_ENDPOINT_URL, or the profile's)"
    };
    private readonly Option<string?> _region = new(RegionName)
    {
        HelpName = "NAME",
        Description = "of the bucket  (default: the variable AWS_REGION, the profile's, or the one that the store names)"
    };
    private readonly Option<bool> _virtualHost =
        new("--virtual-host") { Description = "name the bucket in the host of URLs, not in their path, for stores that want it" };

    public void AddTo(Command command)
    {
        command.Add(_address);
        command.Add(_endpoint);
        command.Add(_region);
        command.Add(_virtualHost);
    }

    /// <exception cref="CommandException">The address is neither a folder nor a bucket.</exception>
    public IBackupStore Open(Session session)
    {
        var address = session.Get(_address);
        var colon = address.IndexOf(':', StringComparison.Ordinal);
        var isUrl = colon > 0 && address[..colon].All(char.IsAsciiLetterOrDigit) && address.AsSpan(colon).StartsWith("://", StringComparison.Ordinal);
        // Do not treat "s3:/bucket" as a folder. A slash is easily forgotten, and the user would notice only when the backup is needed.
        if (!isUrl && (!address.StartsWith("s3:", StringComparison.OrdinalIgnoreCase) || Directory.Exists(address)))
        {
            return new FolderStore(address);
        }

        var parts = address.Split('/', 4);
        if (parts is not ["s3:", "", { Length: > 0 } bucket, ..] || bucket.AsSpan().IndexOfAny("@:?#%") >= 0)
        {
            // Do not print an address with an @: it may hold credentials, which other tools accept there.
            throw new CommandException(address.Contains('@', StringComparison.Ordinal)
                ? $"The address of a bucket takes no credentials: {Names.Credentials}."
                : $"{address} is no place for backups: they go to folders, and to buckets such as s3://bucket/prefix. "
                    + $"A folder of this name is ./{address}.");
        }

        var (region, url) = S3Settings.OfAmazonsTools();
        var prefix = parts.Length > 3 ? parts[3].Trim('/') : "";
        return new BucketStore(
            new S3Bucket(
                new S3Settings
                {
                    Bucket = bucket,
                    Prefix = prefix.Length > 0 ? $"{prefix}/" : "",
                    Url = UrlOf(session.Get(_endpoint)) ?? url,
                    Region = session.Get(_region) ?? region,
                    PathStyle = !session.Get(_virtualHost),
                    Patience = Patience,
                },
                Names),
            address);
    }

    private static string? UrlOf(string? typed) =>
        typed is null || (Uri.TryCreate(typed, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", UserInfo: "" }) ? typed
        : throw new CommandException($"{EndpointName} takes a URL without credentials, such as http://127.0.0.1:9000.");
}
