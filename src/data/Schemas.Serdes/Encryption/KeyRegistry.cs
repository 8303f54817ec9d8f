using System.Globalization;
using System.Security.Cryptography;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>Gets data keys from a registry's <c>/dek-registry</c>, creates them for writers, and has them decrypted. It caches nothing.</summary>
internal sealed class KeyRegistry(RegistryConnection connection, SchemaRegistryOptions options)
{
    private const string Keks = "/dek-registry/v1/keks";
    private const int KeyNotFound = 40470;

    /// <returns>Null if the registry has no such key to read with.</returns>
    /// <exception cref="FormatException">The key cannot be used or created, and asking again at once will not change that.</exception>
    /// <exception cref="RegistryException">The registry does not respond, or does not accept the login.</exception>
    public async Task<DataKey?> FetchAsync(string subject, KeyName name)
    {
        subject = name.Owner is null ? subject : $"{subject}@{name.Owner}";
        try
        {
            var writes = name.Version is null;
            // A key that is deleted softly still decrypts, as in Confluent's serializers.
            var kekPath = $"{Keks}/{Uri.EscapeDataString(name.Kek)}";
            var kek = await FindAsync($"{kekPath}?deleted={!writes}").ConfigureAwait(false)
                ?? (writes ? await CreateKekAsync(kekPath, name).ConfigureAwait(false) : null);
            if (kek is null)
            {
                return null;
            }

            if ((name.KmsType ?? kek.KmsType) != kek.KmsType || (name.KmsKeyId ?? kek.KmsKeyId) != kek.KmsKeyId)
            {
                throw new FormatException($"The registry's key '{name.Kek}' is {kek.KmsType}://{kek.KmsKeyId}, and the rule names another.");
            }

            var version = name.Version ?? (name.ExpiryDays > 0 ? -1 : 1);
            var deks = $"{kekPath}/deks/{Uri.EscapeDataString(subject)}";
            var dekPath = string.Create(CultureInfo.InvariantCulture, $"{deks}/versions/{version}?algorithm={name.Algorithm}&deleted={!writes}");
            var dek = await FindAsync(dekPath).ConfigureAwait(false);
            if (writes && (dek is null || IsExpired(dek, name)))
            {
                var material = kek.Shared == true
                    ? null
                    : await CallAsync(kek.KmsType, (service, limit) => service.EncryptAsync(kek.KmsKeyId!, DataKey.Generate(name.Algorithm), limit))
                        .ConfigureAwait(false);
                var next = new KeyBody
                {
                    Subject = subject,
                    Version = (dek?.Version ?? 0) + 1,
                    Algorithm = name.Algorithm,
                    EncryptedKeyMaterial = material,
                };
                dek = await CreateAsync($"{kekPath}/deks", next, dekPath).ConfigureAwait(false);
            }

            if (dek is null)
            {
                return null;
            }

            // Confluent's registry decrypts the data keys of a shared key itself.
            var stored = dek.KeyMaterial
                ?? await CallAsync(kek.KmsType, (service, limit) => service.DecryptAsync(kek.KmsKeyId!, dek.EncryptedKeyMaterial ?? [], limit))
                    .ConfigureAwait(false);
            return DataKey.Parse(name.Algorithm, stored, dek.Version ?? 1);
        }
        catch (Exception e)
            when (e is CryptographicException || (e is RegistryException error && StatusOf(error) is 400 or 403 or 404 or 414 or 422))
        {
            throw new FormatException($"The data key of '{subject}' under the key '{name.Kek}' cannot be used: {e.Message}", e);
        }
    }

    private static int StatusOf(RegistryException error) => error.ErrorCode > 999 ? error.ErrorCode / 100 : error.ErrorCode;

    private bool IsExpired(KeyBody dek, KeyName name) =>
        name.ExpiryDays > 0 && options.Time.GetUtcNow().ToUnixTimeMilliseconds() - dek.Ts > name.ExpiryDays * TimeSpan.MillisecondsPerDay;

    private Task<KeyBody> CreateKekAsync(string path, KeyName name)
    {
        if (name.KmsType is null || name.KmsKeyId is null)
        {
            throw new FormatException($"The registry has no key '{name.Kek}', and the rule lacks encrypt.kms.type or encrypt.kms.key.id to create it.");
        }

        return CreateAsync(Keks, new KeyBody { Name = name.Kek, KmsType = name.KmsType, KmsKeyId = name.KmsKeyId }, path);
    }

    /// <param name="path">Where to find the key of another writer that was first.</param>
    private async Task<KeyBody> CreateAsync(string list, KeyBody key, string path)
    {
        try
        {
            return await connection.SendAsync(list, key, CancellationToken.None).ConfigureAwait(false);
        }
        catch (RegistryException e) when (StatusOf(e) == 409)
        {
            return await FindAsync(path).ConfigureAwait(false)
                ?? throw new FormatException($"The key '{key.Name ?? key.Subject}' is deleted. Undelete it, or delete it permanently.", e);
        }
    }

    private async Task<KeyBody?> FindAsync(string path)
    {
        try
        {
            return await connection.SendAsync(path, key: null, CancellationToken.None).ConfigureAwait(false);
        }
        catch (RegistryException e) when (e.ErrorCode == KeyNotFound)
        {
            return null;
        }
    }

    private async Task<byte[]> CallAsync(string? kmsType, Func<IKeyService, CancellationToken, Task<byte[]>> call)
    {
        var service = options.KeyServices.FirstOrDefault(keyService => keyService.KmsType == kmsType) ?? throw new FormatException(
            $"{nameof(SchemaRegistryOptions)}.{nameof(SchemaRegistryOptions.KeyServices)} has no key service of the type '{kmsType}'.");
        using var timeout = new CancellationTokenSource(options.RequestTimeout, options.Time);
        try
        {
            return await call(service, timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (timeout.IsCancellationRequested)
        {
            throw new RegistryException(0, $"The key service '{kmsType}' has not responded within {options.RequestTimeout.TotalSeconds:0.###} s.", e);
        }
    }
}
