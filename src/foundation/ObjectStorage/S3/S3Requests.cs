using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;

namespace Milena.ObjectStorage;

/// <summary>
/// Creates S3 requests with their checksum, ACL and encryption settings. Each request object may be sent only once.
/// </summary>
/// <remarks>
/// Buckets with Object Lock refuse a body without a checksum. <c>Content-MD5</c> is the one that all stores know; older
/// ones refuse the headers <c>x-amz-checksum-*</c> and chunked bodies.
/// </remarks>
internal sealed class S3Requests(S3Settings settings)
{
    private S3CannedACL? Acl => settings.Acl is { } acl ? S3CannedACL.FindValue(acl) : null;

    private ServerSideEncryptionMethod? Encryption =>
        settings is { Encryption: { } method, CustomerKey: null } ? ServerSideEncryptionMethod.FindValue(method) : null;

    private string? KmsKey =>
        ServerSideEncryptionMethod.AWSKMS.Value.Equals(settings.Encryption, StringComparison.OrdinalIgnoreCase)
            ? settings.KmsKey
            : null;

    private ServerSideEncryptionCustomerMethod? CustomerMethod =>
        settings.CustomerKey is null ? null : ServerSideEncryptionCustomerMethod.AES256;

    /// <param name="ifMatch">Write only if the object has this ETag.</param>
    /// <param name="ifNoneMatch"><c>*</c> to write only if there is no object.</param>
    public PutObjectRequest CreatePut(
        string key, ArraySegment<byte> bytes, string? ifMatch = null, string? ifNoneMatch = null) => new()
        {
            BucketName = settings.Bucket,
            Key = key,
            InputStream = OpenStream(bytes),
            MD5Digest = ComputeMd5(bytes),
            UseChunkEncoding = false,
            IfMatch = ifMatch,
            IfNoneMatch = ifNoneMatch,
            CannedACL = Acl,
            ServerSideEncryptionMethod = Encryption,
            ServerSideEncryptionKeyManagementServiceKeyId = KmsKey,
            ServerSideEncryptionCustomerMethod = CustomerMethod,
            ServerSideEncryptionCustomerProvidedKey = settings.CustomerKey,
        };

    /// <param name="range">The first and the last byte; null for all.</param>
    public GetObjectRequest CreateGet(string key, (long First, long Last)? range) => new()
    {
        BucketName = settings.Bucket,
        Key = key,
        ByteRange = range is { } bounds ? new ByteRange(bounds.First, bounds.Last) : null,
        ServerSideEncryptionCustomerMethod = CustomerMethod,
        ServerSideEncryptionCustomerProvidedKey = settings.CustomerKey,
    };

    public InitiateMultipartUploadRequest CreateInitiateUpload(string key) => new()
    {
        BucketName = settings.Bucket,
        Key = key,
        CannedACL = Acl,
        ServerSideEncryptionMethod = Encryption,
        ServerSideEncryptionKeyManagementServiceKeyId = KmsKey,
        ServerSideEncryptionCustomerMethod = CustomerMethod,
        ServerSideEncryptionCustomerProvidedKey = settings.CustomerKey,
    };

    /// <param name="number">The one-based part number.</param>
    public UploadPartRequest CreateUploadPart(string key, string upload, int number, ArraySegment<byte> bytes) => new()
    {
        BucketName = settings.Bucket,
        Key = key,
        UploadId = upload,
        PartNumber = number,
        PartSize = bytes.Count,
        InputStream = OpenStream(bytes),
        MD5Digest = ComputeMd5(bytes),
        UseChunkEncoding = false,
        ServerSideEncryptionCustomerMethod = CustomerMethod,
        ServerSideEncryptionCustomerProvidedKey = settings.CustomerKey,
    };

    public CompleteMultipartUploadRequest CreateCompleteUpload(string key, string upload, List<PartETag> parts) =>
        new() { BucketName = settings.Bucket, Key = key, UploadId = upload, PartETags = parts };

    public AbortMultipartUploadRequest CreateAbortUpload(string key, string upload) =>
        new() { BucketName = settings.Bucket, Key = key, UploadId = upload };

    private static string ComputeMd5(ArraySegment<byte> bytes) => Convert.ToBase64String(MD5.HashData(bytes));

    private static MemoryStream OpenStream(ArraySegment<byte> bytes) =>
        new(bytes.Array!, bytes.Offset, bytes.Count, writable: false);
}
