using System.Security.Cryptography;

namespace Milena.Schemas.Serdes;

/// <summary>
/// A service that encrypts and decrypts data keys with a master key that it never reveals, such as a cloud key
/// management service (KMS) or a vault.
/// </summary>
/// <remarks>
/// It is called when a data key is created or fetched, not for each record, and from several threads. A
/// <see cref="CryptographicException"/> means that the key cannot be used, and fails the rule. Any other exception
/// fails the call, and the next call tries again.
/// </remarks>
public interface IKeyService
{
    /// <summary>The <c>encrypt.kms.type</c> that it serves, such as <c>aws-kms</c> or <c>hcvault</c>.</summary>
    string KmsType { get; }

    /// <summary>Encrypts a new data key, which the registry then stores.</summary>
    /// <param name="keyId">The key's id in the service (<c>encrypt.kms.key.id</c>), as the registry has it.</param>
    Task<byte[]> EncryptAsync(string keyId, byte[] dataKey, CancellationToken cancellation);

    /// <summary>Decrypts what <see cref="EncryptAsync"/> has returned.</summary>
    Task<byte[]> DecryptAsync(string keyId, byte[] encrypted, CancellationToken cancellation);
}
