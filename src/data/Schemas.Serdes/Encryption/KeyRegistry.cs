using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Fetches data keys from a registry's <c>/dek-registry</c> API, and decrypts them through a key service. For writers,
/// it also creates missing keys. It caches nothing.
/// </summary>
/// <remarks>A DEK is a data encryption key. A KEK is the key encryption key that protects it.</remarks>
internal sealed class KeyRegistry(RegistryConnection connection, SchemaRegistryOptions options)
{
    private const string KeksPath = "/dek-registry/v1/keks";
    private const int KeyNotFound = 40470;
    private const int FirstVersion = 1;
    private const int LatestVersion = -1;

    /// <returns>Null if a reader requests a key that the registry does not have.</returns>
    /// <exception cref="FormatException">
    /// The key cannot be used or created, and asking again at once will not change that.
    /// </exception>
    /// <exception cref="RegistryException">The registry does not respond, or does not accept the login.</exception>
    public async Task<DataKey?> FetchAsync(string subject, KeyName name)
    {
        if (name.Owner is not null)
        {
            subject = $"{subject}@{name.Owner}";
        }

        try
        {
            var kek = await GetOrCreateKekAsync(name).ConfigureAwait(false);
            if (kek is null)
            {
                return null;
            }

            CheckKekMatchesRule(kek, name);
            var dek = await GetOrCreateDekAsync(subject, name, kek).ConfigureAwait(false);
            if (dek is null)
            {
                return null;
            }

            // Confluent's registry decrypts the data keys of a shared key itself.
            var material = dek.KeyMaterial ?? await DecryptDekAsync(kek, dek).ConfigureAwait(false);
            return DataKey.Parse(name.Algorithm, material, dek.Version ?? FirstVersion);
        }
        catch (Exception e) when (IsPermanentFailure(e))
        {
            throw new FormatException(
                $"The data key of '{subject}' under the key '{name.Kek}' cannot be used: {e.Message}", e);
        }
    }

    /// <summary>Asks how many keys of owners were deleted permanently while writers could have them cached.</summary>
    /// <returns>Null if the registry keeps no count, or refuses the request.</returns>
    /// <exception cref="RegistryException">The registry does not respond, or does not accept the login.</exception>
    public async Task<long?> CountEarlyErasuresAsync(string kekName)
    {
        try
        {
            var path = $"{KeksPath}/{Uri.EscapeDataString(kekName)}?erasures=true";
            var kek = await FindKeyAsync(path).ConfigureAwait(false);

            // The first writer has yet to create the KEK.
            return kek is null ? 0 : kek.EarlyErasures;
        }
        catch (RegistryException e) when (IsPermanentFailure(e))
        {
            return null;
        }
    }

    private async Task<KeyBody?> GetOrCreateKekAsync(KeyName name)
    {
        var isWriting = name.Version is null;
        var kekPath = GetKekPath(name);
        // A soft-deleted key still decrypts, as in Confluent's serializers.
        var kek = await FindKeyAsync($"{kekPath}?deleted={!isWriting}").ConfigureAwait(false);
        if (kek is null && isWriting)
        {
            return await CreateKekAsync(kekPath, name).ConfigureAwait(false);
        }

        return kek;
    }

    private static void CheckKekMatchesRule(KeyBody kek, KeyName name)
    {
        var hasOtherType = name.KmsType is not null && name.KmsType != kek.KmsType;
        var hasOtherKeyId = name.KmsKeyId is not null && name.KmsKeyId != kek.KmsKeyId;
        if (hasOtherType || hasOtherKeyId)
        {
            throw new FormatException(
                $"The registry's key '{name.Kek}' is {kek.KmsType}://{kek.KmsKeyId}, and the rule names another.");
        }
    }

    private async Task<KeyBody?> GetOrCreateDekAsync(string subject, KeyName name, KeyBody kek)
    {
        var isWriting = name.Version is null;
        var versionForWriting = name.ExpiryDays > 0 ? LatestVersion : FirstVersion;
        var version = name.Version ?? versionForWriting;
        var deksPath = $"{GetKekPath(name)}/deks";
        var subjectPath = $"{deksPath}/{Uri.EscapeDataString(subject)}";
        var dekPath = string.Create(
            CultureInfo.InvariantCulture,
            $"{subjectPath}/versions/{version}?algorithm={name.Algorithm}&deleted={!isWriting}");
        var dek = await FindKeyAsync(dekPath).ConfigureAwait(false);
        if (!isWriting)
        {
            return dek;
        }

        if (dek is not null && !IsExpired(dek, name))
        {
            return dek;
        }

        byte[]? material = null;
        if (kek.Shared != true)
        {
            material = await GenerateEncryptedDekAsync(kek, name).ConfigureAwait(false);
        }

        var nextDek = new KeyBody
        {
            Subject = subject,
            Version = (dek?.Version ?? 0) + 1,
            Algorithm = name.Algorithm,
            EncryptedKeyMaterial = material,
        };
        return await CreateOrGetKeyAsync(deksPath, nextDek, dekPath).ConfigureAwait(false);
    }

    private Task<byte[]> GenerateEncryptedDekAsync(KeyBody kek, KeyName name) => CallKeyServiceAsync(
        kek.KmsType,
        (service, timeout) => service.EncryptAsync(kek.KmsKeyId!, DataKey.Generate(name.Algorithm), timeout));

    private Task<byte[]> DecryptDekAsync(KeyBody kek, KeyBody dek) => CallKeyServiceAsync(
        kek.KmsType,
        (service, timeout) => service.DecryptAsync(kek.KmsKeyId!, dek.EncryptedKeyMaterial ?? [], timeout));

    private static string GetKekPath(KeyName name) => $"{KeksPath}/{Uri.EscapeDataString(name.Kek)}";

    private static bool IsPermanentFailure(Exception failure)
    {
        if (failure is RegistryException error)
        {
            return GetHttpStatus(error) is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden
                or HttpStatusCode.NotFound
                or HttpStatusCode.RequestUriTooLong or HttpStatusCode.UnprocessableEntity;
        }

        return failure is CryptographicException;
    }

    /// <summary>A registry's error code is an HTTP status, optionally followed by two more digits.</summary>
    private static HttpStatusCode GetHttpStatus(RegistryException error) =>
        (HttpStatusCode)(error.ErrorCode > 999 ? error.ErrorCode / 100 : error.ErrorCode);

    private bool IsExpired(KeyBody dek, KeyName name)
    {
        if (name.ExpiryDays > 0 && dek.Ts is { } createdAtMs)
        {
            var ageMs = options.Time.GetUtcNow().ToUnixTimeMilliseconds() - createdAtMs;
            return ageMs > name.ExpiryDays * TimeSpan.MillisecondsPerDay;
        }

        return false;
    }

    private Task<KeyBody> CreateKekAsync(string path, KeyName name)
    {
        if (name.KmsType is null || name.KmsKeyId is null)
        {
            throw new FormatException(
                $"The registry has no key '{name.Kek}', and the rule lacks encrypt.kms.type or encrypt.kms.key.id to create it.");
        }

        return CreateOrGetKeyAsync(
            KeksPath, new KeyBody { Name = name.Kek, KmsType = name.KmsType, KmsKeyId = name.KmsKeyId }, path);
    }

    /// <param name="path">Where to read the key if another writer has created it first.</param>
    private async Task<KeyBody> CreateOrGetKeyAsync(string collectionPath, KeyBody key, string path)
    {
        try
        {
            return await connection.SendAsync(collectionPath, key, CancellationToken.None).ConfigureAwait(false);
        }
        catch (RegistryException e) when (GetHttpStatus(e) == HttpStatusCode.Conflict)
        {
            return await FindKeyAsync(path).ConfigureAwait(false)
                ?? throw new FormatException(
                    $"The key '{key.Name ?? key.Subject}' is deleted. Undelete it, or delete it permanently.", e);
        }
    }

    private async Task<KeyBody?> FindKeyAsync(string path)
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

    private async Task<byte[]> CallKeyServiceAsync(
        string? kmsType, Func<IKeyService, CancellationToken, Task<byte[]>> call)
    {
        var service = options.KeyServices.FirstOrDefault(keyService => keyService.KmsType == kmsType)
            ?? throw new FormatException(
                $"{nameof(SchemaRegistryOptions)}.{nameof(SchemaRegistryOptions.KeyServices)} has no key service of the type '{kmsType}'.");
        using var timeout = new CancellationTokenSource(options.RequestTimeout, options.Time);
        try
        {
            return await call(service, timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (timeout.IsCancellationRequested)
        {
            throw new RegistryException(
                0,
                $"The key service '{kmsType}' has not responded within {options.RequestTimeout.TotalSeconds:0.###} s.",
                e);
        }
    }
}
