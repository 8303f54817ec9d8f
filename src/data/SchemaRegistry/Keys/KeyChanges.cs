using System.Buffers.Text;
using Milena.Http;
using Milena.SchemaRegistry.Rules;

namespace Milena.SchemaRegistry.Keys;

/// <summary>What a request does to a key that exists.</summary>
internal enum KeyAction
{
    Delete,
    DeleteForGood,
    Undelete,
}

/// <summary>The data keys that a path names.</summary>
/// <param name="Version">Null for all versions; <see cref="VersionNumber.Latest"/> for the newest.</param>
internal sealed record DekPath(string Kek, string Subject, string Algorithm, int? Version);

/// <summary>
/// Looks up key encryption keys (KEKs) and data encryption keys (DEKs), and computes the records that a change must
/// write. Uses the error codes of Confluent's key registry. Does no I/O.
/// </summary>
/// <remarks>Every method throws a <see cref="RejectedException"/> for a request that it refuses.</remarks>
internal static class KeyChanges
{
    private const int MaxNameLength = 256;
    private const int MaxSubjectLength = 1024;
    private const int MaxMaterialLength = 16 << 10;

    /// <summary>The default comes first.</summary>
    public static IReadOnlyList<string> Algorithms { get; } = ["AES256_GCM", "AES128_GCM", "AES256_SIV"];

    public static RejectedException NotFound(string name) => new(40470, $"No key is registered for '{name}'.");

    public static RejectedException Invalid(string what) => new(42271, $"Invalid or missing key info: {what}");

    public static string ParseAlgorithm(string? name)
    {
        if (string.IsNullOrEmpty(name))
        {
            return Algorithms[0];
        }

        if (!Algorithms.Contains(name))
        {
            throw Invalid("algorithm");
        }

        return name;
    }

    public static Kek FindKek(KeyState state, string name, bool withDeleted)
    {
        var kek = state.Keks.GetValueOrDefault(name) ?? throw NotFound(name);
        if (kek.Deleted == true && !withDeleted)
        {
            throw NotFound(name);
        }

        return kek;
    }

    /// <returns>The oldest first; empty if there is none.</returns>
    public static IReadOnlyList<Dek> FindDeks(KeyState state, DekPath path, bool withDeleted)
    {
        FindKek(state, path.Kek, withDeleted);
        var deks = state.Deks.GetValueOrDefault((path.Kek, path.Subject), [])
            .Where(dek => dek.Algorithm == path.Algorithm)
            .Where(dek => withDeleted || dek.Deleted != true)
            .OrderBy(dek => dek.Version);
        return path.Version switch
        {
            null => [.. deks],
            VersionNumber.Latest => [.. deks.TakeLast(1)],
            _ => [.. deks.Where(dek => dek.Version == path.Version)],
        };
    }

    public static WriteDecision<Kek> CreateKek(KeyState state, Kek request, long nowMs)
    {
        if (request.Name is not { } name || !IsValidKekName(name))
        {
            throw Invalid("name");
        }

        if (string.IsNullOrEmpty(request.KmsType))
        {
            throw Invalid("kmsType");
        }

        if (string.IsNullOrEmpty(request.KmsKeyId))
        {
            throw Invalid("kmsKeyId");
        }

        RequireUnshared(request);
        var kek = request with
        {
            Shared = false,
            Ts = nowMs,
            Deleted = request.Deleted == true,
            Fork = null,
            EarlyErasures = null,
        };

        // A copy from another registry reports a deletion or restore by creating the same key again with the Deleted
        // flag changed. Any other duplicate is an error.
        if (state.Keks.GetValueOrDefault(name) is { } existing)
        {
            var isSameKey = existing.KmsType == kek.KmsType && existing.KmsKeyId == kek.KmsKeyId;
            if (!isSameKey || existing.Deleted == kek.Deleted)
            {
                throw CreateAlreadyExistsError(name);
            }
        }

        return new(kek, [KeyState.ToRecord(kek)]);
    }

    public static WriteDecision<Kek> UpdateKek(KeyState state, string name, Kek request)
    {
        var old = FindKek(state, name, withDeleted: false);
        RequireUnshared(request);
        var kek = old with { KmsProps = request.KmsProps ?? old.KmsProps, Doc = request.Doc ?? old.Doc };
        return new(kek, [KeyState.ToRecord(kek)]);
    }

    public static WriteDecision<Dek> CreateDek(KeyState state, Dek request, long nowMs)
    {
        FindKek(state, request.KekName!, withDeleted: request.Deleted == true);
        var dek = request.ToApiForm() with
        {
            Version = request.Version ?? 1,
            Algorithm = ParseAlgorithm(request.Algorithm),
            Ts = nowMs,
            Deleted = request.Deleted == true,
        };
        ValidateDek(dek);

        // The material of a version is never replaced: records that were encrypted with it would be lost.
        var path = new DekPath(dek.KekName!, dek.Subject!, dek.Algorithm, dek.Version);
        if (FindDeks(state, path, withDeleted: true) is [var existing])
        {
            var isSameKey = existing.EncryptedKeyMaterial == dek.EncryptedKeyMaterial;
            if (!isSameKey || existing.Deleted == dek.Deleted)
            {
                throw CreateAlreadyExistsError(dek.Subject!);
            }
        }

        var stored = dek with { DeletedAtMs = dek.Deleted == true ? nowMs : null };
        return new(dek, [KeyState.RecordOf(stored)]);
    }

    /// <summary>Soft-deletes, permanently deletes or restores a KEK.</summary>
    /// <returns>A decision whose result is the number of changed keys, which is always 1.</returns>
    public static WriteDecision<int> ChangeKek(KeyState state, string name, KeyAction action)
    {
        var kek = FindKek(state, name, withDeleted: true);
        var isBlockedByDeks = action switch
        {
            KeyAction.Undelete => false,
            KeyAction.DeleteForGood => state.GetDeks(name).Any(),
            _ => state.GetDeks(name).Any(dek => dek.Deleted != true),
        };
        if (isBlockedByDeks)
        {
            throw new RejectedException(42272, $"One or more data keys refer to the key '{name}'");
        }

        if (action != KeyAction.DeleteForGood)
        {
            return new(1, [KeyState.ToRecord(kek with { Deleted = action == KeyAction.Delete })]);
        }

        if (kek.Deleted != true)
        {
            throw CreateNotSoftDeletedError(name);
        }

        return new(1, [new(kek.Key, null)]);
    }

    /// <param name="isRepeated">
    /// Whether this is a retry, so an earlier attempt may already have written some or all of the records.
    /// </param>
    /// <returns>The number of versions.</returns>
    public static WriteDecision<int> ChangeDeks(
        KeyState state, DekPath path, KeyAction action, bool isRepeated, long nowMs)
    {
        var deks = FindDeks(state, path, withDeleted: true);
        if (deks.Count == 0 && !isRepeated)
        {
            throw NotFound(path.Subject);
        }

        if (action == KeyAction.Undelete && state.Keks[path.Kek].Deleted == true)
        {
            throw new RejectedException(40472, $"The key '{path.Kek}' is deleted. Undelete it first.");
        }

        if (action != KeyAction.DeleteForGood)
        {
            var changed = deks.Select(dek => action == KeyAction.Delete
                ? dek with { Deleted = true, DeletedAtMs = dek.DeletedAtMs ?? nowMs }
                : dek with { Deleted = false, DeletedAtMs = null });
            return new(deks.Count, [.. changed.Select(KeyState.RecordOf)]);
        }

        if (!deks.All(dek => dek.Deleted == true))
        {
            throw CreateNotSoftDeletedError(path.Subject);
        }

        return new(deks.Count, [.. deks.Select(dek => new KeyValuePair<RecordKey, byte[]?>(dek.Key, null))]);
    }

    /// <summary>Refuses a permanent deletion until all writers have seen the soft one.</summary>
    public static void RequireUncached(IEnumerable<Dek> deks, long nowMs)
    {
        if (deks.Where(dek => dek.MayBeCached(nowMs)).MaxBy(dek => dek.DeletedAtMs) is { } cached)
        {
            var waitMs = (cached.DeletedAtMs ?? nowMs) + Dek.KeyMaxAgeMs - nowMs;
            throw RegistryErrors.NotPermitted(
                $"Writers may still encrypt with the key '{cached.Subject}', and their records would be unreadable. "
                    + $"Repeat the request in {Math.Ceiling(waitMs / 1000.0)} s.");
        }
    }

    /// <summary>Returns the record that makes writers fetch the keys of their owners again.</summary>
    public static KeyValuePair<RecordKey, byte[]?> CountEarlyErasure(Kek kek) =>
        KeyState.ToRecord(kek with { EarlyErasures = (kek.EarlyErasures ?? 0) + 1 });

    private static bool IsValidKekName(string name)
    {
        if (name.Length is 0 or > MaxNameLength)
        {
            return false;
        }

        var hasValidStart = char.IsLetter(name[0]) || name[0] == '_';
        return hasValidStart && name.All(character => char.IsLetterOrDigit(character) || character is '_' or '-');
    }

    private static void ValidateDek(Dek dek)
    {
        if (dek.Subject is not { Length: > 0 and <= MaxSubjectLength } || dek.Subject.Any(char.IsControl))
        {
            throw Invalid("subject");
        }

        if (dek.Version < 1)
        {
            throw Invalid("version");
        }

        var material = dek.EncryptedKeyMaterial;
        if (material is not { Length: > 0 and <= MaxMaterialLength } || !Base64.IsValid(material))
        {
            throw Invalid("encryptedKeyMaterial");
        }
    }

    private static void RequireUnshared(Kek request)
    {
        if (request.Shared == true)
        {
            throw RegistryErrors.Unsupported("shared keys: it has no access to key services");
        }
    }

    private static RejectedException CreateAlreadyExistsError(string name) =>
        new(40971, $"There is a key '{name}' already. Choose another name.");

    private static RejectedException CreateNotSoftDeletedError(string name) =>
        new(40471, $"The key '{name}' is still live. Delete it without permanent=true first.");
}
