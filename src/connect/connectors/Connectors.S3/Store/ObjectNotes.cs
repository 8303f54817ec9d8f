using Amazon.S3;
using Amazon.S3.Model;
using Milena.Connect.Api;

namespace Milena.Connectors.S3;

/// <summary>Adds the access list and the encryption settings to the requests for each object.</summary>
internal sealed class ObjectNotes(ConfigValues config)
{
    private readonly S3CannedACL? _acl = Given(config, StoreConfig.Acl) is { } acl ? S3CannedACL.FindValue(acl) : null;
    private readonly ServerSideEncryptionMethod? _encryption = Given(config, StoreConfig.Encryption) is { } method
        ? ServerSideEncryptionMethod.FindValue(method)
        : null;
    private readonly string? _kmsKey = Given(config, StoreConfig.KmsKey);
    private readonly string? _customerKey = Given(config, StoreConfig.CustomerKey);

    private ServerSideEncryptionMethod? Method => _customerKey is null ? _encryption : null;

    private string? KmsKey => _encryption == ServerSideEncryptionMethod.AWSKMS ? _kmsKey : null;

    public void Add(PutObjectRequest request)
    {
        request.CannedACL = _acl;
        request.ServerSideEncryptionMethod = Method;
        request.ServerSideEncryptionKeyManagementServiceKeyId = KmsKey;
        if (_customerKey is not null)
        {
            request.ServerSideEncryptionCustomerMethod = ServerSideEncryptionCustomerMethod.AES256;
            request.ServerSideEncryptionCustomerProvidedKey = _customerKey;
        }
    }

    public void Add(InitiateMultipartUploadRequest request)
    {
        request.CannedACL = _acl;
        request.ServerSideEncryptionMethod = Method;
        request.ServerSideEncryptionKeyManagementServiceKeyId = KmsKey;
        if (_customerKey is not null)
        {
            request.ServerSideEncryptionCustomerMethod = ServerSideEncryptionCustomerMethod.AES256;
            request.ServerSideEncryptionCustomerProvidedKey = _customerKey;
        }
    }

    public void Add(UploadPartRequest request)
    {
        if (_customerKey is not null)
        {
            request.ServerSideEncryptionCustomerMethod = ServerSideEncryptionCustomerMethod.AES256;
            request.ServerSideEncryptionCustomerProvidedKey = _customerKey;
        }
    }

    private static string? Given(ConfigValues config, string name) => config.Find(name) is { Length: > 0 } value ? value : null;
}
