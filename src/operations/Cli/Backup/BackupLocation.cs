using System.CommandLine;
using Milena.ObjectStorage;
using Milena.Operations.Backup;

namespace Milena.Cli.Backup;

/// <summary>The command-line argument for a backup's location, with the options for object store buckets.</summary>
internal sealed class BackupLocation(string name, string description)
{
    private const string EndpointName = "--endpoint-url";
    private const string RegionName = "--region";
    private const string AccountVariable = "AZURE_STORAGE_ACCOUNT";
    private const string GoogleCredentialsVariable = "GOOGLE_APPLICATION_CREDENTIALS";

    /// <summary>How long to wait for an object store to respond.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private static readonly S3SettingNames S3Names = new(
        "the address",
        EndpointName,
        RegionName,
        "set the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE to the name of a profile");

    private static readonly AzureSettingNames AzureNames =
        new("the address", AccountVariable, "AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN");
    private static readonly GcsSettingNames GcsNames =
        new("the address", $"set the variable {GoogleCredentialsVariable}");

    private readonly Argument<string> _address = new(name)
    {
        Description = $"a folder, {BucketAddress.Examples}, {description}",
    };
    private readonly Option<string?> _endpoint = new(EndpointName)
    {
        HelpName = "URL",
        Description = "a server other than the cloud's own  (default for s3: the variable AWS_ENDPOINT_URL, or the profile's)"
    };
    private readonly Option<string?> _region = new(RegionName)
    {
        HelpName = "NAME",
        Description = "of an s3 bucket  (default: the variable AWS_REGION, the profile's, or the one that the store names)"
    };
    private readonly Option<bool> _virtualHost =
        new("--virtual-host")
        {
            Description = "name the bucket in the host of URLs, not in their path, for stores that want it",
        };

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
        if (IsFolder(address))
        {
            return new FolderStore(address);
        }

        if (BucketAddress.Parse(address) is not { } location)
        {
            throw CreateInvalidAddressError(address);
        }

        var url = session.Get(_endpoint);
        if (url is not null)
        {
            ValidateEndpointUrl(url);
        }

        return location.Scheme switch
        {
            BucketAddress.Azure => new BucketStore(OpenAzure(location, url), address),
            BucketAddress.Gcs => new BucketStore(OpenGcs(location, url), address),
            _ => new BucketStore(OpenS3(location, url, session), address),
        };
    }

    private static bool IsFolder(string address)
    {
        var colon = address.IndexOf(':', StringComparison.Ordinal);
        var isUrl = colon > 0
            && address[..colon].All(char.IsAsciiLetterOrDigit)
            && address.AsSpan(colon).StartsWith("://", StringComparison.Ordinal);
        if (isUrl)
        {
            return false;
        }

        // Do not treat "s3:/bucket" as a folder. A slash is easily forgotten, and the user would notice only when the
        // backup is needed.
        return !BucketAddress.HasScheme(address) || Directory.Exists(address);
    }

    private static CommandException CreateInvalidAddressError(string address)
    {
        if (BucketAddress.MayHoldCredentials(address))
        {
            var credentials = address.Split(':')[0] switch
            {
                BucketAddress.Azure => AzureNames.Credentials,
                BucketAddress.Gcs => GcsNames.Credentials,
                _ => S3Names.Credentials,
            };
            return new CommandException($"The address of a bucket takes no credentials: {credentials}.");
        }

        return new CommandException(
            $"{address} is no place for backups: they go to folders, and to buckets such as {BucketAddress.Examples}. "
                + $"A folder of this name is ./{address}.");
    }

    private static AzureBucket OpenAzure(BucketAddress location, string? url)
    {
        var settings = new AzureSettings
        {
            Bucket = location.Bucket,
            Prefix = location.Prefix,
            Url = url,
            Account = ReadEnvironmentVariable(AccountVariable),
            Key = ReadEnvironmentVariable(AzureNames.Key),
            SasToken = ReadEnvironmentVariable(AzureNames.SasToken),
            // Ignore the connection string if --endpoint-url is given, because its endpoint would override the option.
            ConnectionString = url is null ? ReadEnvironmentVariable("AZURE_STORAGE_CONNECTION_STRING") : null,
            RequestTimeout = Timeout,
        };
        try
        {
            return new AzureBucket(settings, AzureNames);
        }
        catch (StoreException e)
        {
            throw new CommandException(e.Message);
        }
    }

    /// <summary>
    /// Opens a GCS bucket. The key path is passed only for a custom endpoint. Otherwise Google's library reads
    /// GOOGLE_APPLICATION_CREDENTIALS itself, and supports more kinds of credentials that way.
    /// </summary>
    private static GcsBucket OpenGcs(BucketAddress location, string? url) => new(
        new GcsSettings
        {
            Bucket = location.Bucket,
            Prefix = location.Prefix,
            Url = url,
            KeyPath = url is null ? null : ReadEnvironmentVariable(GoogleCredentialsVariable),
            RequestTimeout = Timeout,
        },
        GcsNames);

    private static string? ReadEnvironmentVariable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    private static void ValidateEndpointUrl(string text)
    {
        var isValid = Uri.TryCreate(text, UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https", UserInfo: "", Query: "" };
        if (!isValid)
        {
            throw new CommandException(
                $"{EndpointName} takes a URL without credentials, such as http://127.0.0.1:9000.");
        }
    }

    private S3Bucket OpenS3(BucketAddress location, string? url, Session session)
    {
        var awsDefaults = S3Settings.OfAmazonsTools();
        return new S3Bucket(
            new S3Settings
            {
                Bucket = location.Bucket,
                Prefix = location.Prefix,
                Url = url ?? awsDefaults.Url,
                Region = session.Get(_region) ?? awsDefaults.Region,
                PathStyle = !session.Get(_virtualHost),
                RequestTimeout = Timeout,
            },
            S3Names);
    }
}
