using System.Security.Cryptography;
using System.Text;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>
/// The key service <c>local-kms</c> of Confluent's serializers: one key for all ids, derived from the application's
/// secret.
/// </summary>
public sealed class LocalKeyService : IKeyService
{
    private const int KeyBytes = 16;

    private readonly DataKey _key;

    /// <summary>Derives the key.</summary>
    /// <param name="secret">
    /// A random text, not a password: the derivation (HKDF) is fast, so a short secret can be guessed.
    /// </param>
    public LocalKeyService(string secret)
    {
        ArgumentException.ThrowIfNullOrEmpty(secret);
        _key = new DataKey(
            DataKey.Aes128Gcm, HKDF.DeriveKey(HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret), KeyBytes));
    }

    /// <inheritdoc/>
    public string KmsType => "local-kms";

    /// <inheritdoc/>
    public Task<byte[]> EncryptAsync(string keyId, byte[] dataKey, CancellationToken cancellation) =>
        Task.FromResult(_key.Encrypt(dataKey));

    /// <inheritdoc/>
    public Task<byte[]> DecryptAsync(string keyId, byte[] encrypted, CancellationToken cancellation) =>
        Task.FromResult(_key.Decrypt(encrypted));
}
