using Milena.Connect.Common;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Settings for the connection to S3, and for the metadata of each object.</summary>
internal static class StoreConfig
{
    public const string Bucket = "s3.bucket.name";
    public const string Region = "s3.region";
    public const string PathStyle = "s3.path.style.access.enabled";
    public const string Accelerates = "s3.wan.mode";
    public const string KeyId = "aws.access.key.id";
    public const string Secret = "aws.secret.access.key";
    public const string Provider = "s3.credentials.provider.class";
    public const string PartSize = "s3.part.size";
    public const string Acl = "s3.acl.canned";
    public const string Encryption = "s3.ssea.name";
    public const string CustomerKey = "s3.sse.customer.key";
    public const string KmsKey = "s3.sse.kms.key.id";
    public const string Tagging = "s3.object.tagging";
    public const string Tags = "s3.object.tagging.key.value.pairs";
    public const string TaggingErrors = "s3.object.behavior.on.tagging.error";

    private const string ConnectionGroup = "S3";
    private const string ObjectsGroup = "Objects";

    private static readonly string[] Acls =
    [
        "private", "public-read", "public-read-write", "authenticated-read", "aws-exec-read", "bucket-owner-read",
        "bucket-owner-full-control",
        "log-delivery-write"
    ];

    public static IEnumerable<ConfigKey> Keys() =>
    [
        new(Bucket, ConfigType.String, "The bucket. It must exist.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = ConnectionGroup,
            FindProblem = value => ((string)value).Length > 0 ? null : "A name is needed"
        },
        new(Region, ConfigType.String, "The bucket's region. A region that the store names replaces it.")
        {
            Default = S3Settings.DefaultRegion, Group = ConnectionGroup
        },
        new(StoreKind.Url, ConfigType.String, "Where another store than Amazon's listens, such as http://minio:9000.")
        {
            Importance = ConfigImportance.High, Group = ConnectionGroup, FindProblem = StoreKind.FindUrlProblem
        },
        new(PathStyle, ConfigType.Boolean, "Whether the bucket stands in the path of URLs, and not in the host's name.")
        {
            Default = "true", Importance = ConfigImportance.Low, Group = ConnectionGroup
        },
        new(Accelerates, ConfigType.Boolean, "Use Amazon's accelerated endpoint. Needs s3.path.style.access.enabled=false.")
        {
            Default = "false", Importance = ConfigImportance.Low, Group = ConnectionGroup
        },
        new(
            KeyId, ConfigType.String,
            "The id of the access key. Left out, it is looked for where Amazon's tools do: environment, profile, the machine's role.")
        {
            Importance = ConfigImportance.High, Group = ConnectionGroup
        },
        new(Secret, ConfigType.Password, "The secret of the access key.")
        {
            Importance = ConfigImportance.High,
            Group = ConnectionGroup,
        },
        new(Provider, ConfigType.Class, "DefaultCredentialsProvider looks for credentials, AnonymousCredentialsProvider sends none.")
        {
            Default = "software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider",
            Importance = ConfigImportance.Low,
            Group = ConnectionGroup,
            FindProblem = SinkConfig.OneOf(
                "DefaultCredentialsProvider", "DefaultAWSCredentialsProviderChain", "AnonymousCredentialsProvider"),
        },
        new(CustomerKey, ConfigType.Password, "Your own key for the store's encryption: 32 bytes in Base64.")
        {
            Importance = ConfigImportance.Low, Group = ObjectsGroup
        },
    ];

    public static IEnumerable<ConfigKey> SinkKeys() =>
    [
        new(PartSize, ConfigType.Int, "Larger objects are sent in parts of so many bytes.")
        {
            Default = "26214400",
            Importance = ConfigImportance.High,
            Group = ConnectionGroup,
            FindProblem = ConfigChecks.AtLeast(ObjectUpload.MinPartBytes)
        },
        new(Acl, ConfigType.String, "One of Amazon's predefined access lists, for each object.")
        {
            Importance = ConfigImportance.Low, Group = ObjectsGroup, AllowedValues = Acls
        },
        new(Encryption, ConfigType.String, "How the store encrypts objects: AES256 or aws:kms.")
        {
            Importance = ConfigImportance.Low, Group = ObjectsGroup, AllowedValues = ["", "AES256", "aws:kms"]
        },
        new(KmsKey, ConfigType.String, "The key of Amazon's key service, with s3.ssea.name=aws:kms.")
        {
            Importance = ConfigImportance.Low, Group = ObjectsGroup
        },
        new(Tagging, ConfigType.Boolean, "Tag objects with startOffset, endOffset and recordCount.")
        {
            Default = "false", Importance = ConfigImportance.Low, Group = ObjectsGroup
        },
        new(Tags, ConfigType.List, "Further tags: name:value,name:value.")
        {
            Importance = ConfigImportance.Low, Group = ObjectsGroup, FindProblem = FindTagProblem
        },
        new(TaggingErrors, ConfigType.String, "Whether an object without its tags is an error.")
        {
            Default = "ignore",
            Importance = ConfigImportance.Low,
            Group = ObjectsGroup,
            AllowedValues = ["ignore", "fail"]
        },
    ];

    private static string? FindTagProblem(object value)
    {
        var tags = (IReadOnlyList<string>)value;
        var areValid = tags.All(tag => tag.IndexOf(':', StringComparison.Ordinal) > 0);
        return areValid ? null : "Tags are written as name:value,name:value";
    }
}
