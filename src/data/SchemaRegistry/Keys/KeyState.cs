using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Milena.SchemaRegistry.Keys;

/// <summary>
/// A key encryption key (KEK). It only names a key that stays in a key management service (KMS). Requests, responses
/// and the topic's records all use this JSON shape.
/// </summary>
/// <param name="Ts">When it was registered, in milliseconds since 1970.</param>
internal sealed record Kek(
    string? Name, string? KmsType, string? KmsKeyId, IReadOnlyDictionary<string, string>? KmsProps,
    string? Doc, bool? Shared, long? Ts, bool? Deleted)
{
    /// <summary>The id of the newest fork of the keys' topic. Only responses to mirrors have it.</summary>
    public long? Fork { get; init; }

    /// <summary>
    /// How often an owner's key was deleted permanently while writers could have it cached. Writers watch the number,
    /// and only responses that they ask for have it.
    /// </summary>
    public long? EarlyErasures { get; init; }

    [JsonIgnore]
    public RecordKey Key => new(RecordKey.Kek, Name);
}

/// <summary>
/// A data encryption key (DEK), encrypted with its <see cref="Kek"/>. Requests, responses and the topic's records all
/// use this JSON shape.
/// </summary>
/// <param name="EncryptedKeyMaterial">In base64.</param>
/// <param name="Ts">When it was registered, in milliseconds since 1970. Serializers rotate keys by it.</param>
internal sealed record Dek(
    string? KekName,
    string? Subject,
    int? Version,
    string? Algorithm,
    string? EncryptedKeyMaterial,
    long? Ts,
    bool? Deleted)
{
    /// <summary>How long writers keep a key at most.</summary>
    public const long KeyMaxAgeMs = TimeSpan.MillisecondsPerMinute;

    /// <summary>The source, KEK and fork from which a mirror has the key. Only they may delete it.</summary>
    public string? CopiedFrom { get; init; }

    /// <summary>When this registry stored its soft deletion, in milliseconds since 1970.</summary>
    public long? DeletedAtMs { get; init; }

    /// <summary>Only the subject may contain a slash, so the text is unambiguous.</summary>
    [JsonIgnore]
    public RecordKey Key => new(RecordKey.Dek, $"{Algorithm}/{Version}/{KekName}/{Subject}");

    /// <summary>The subject of the schemas. The key of one owner's data is kept under <c>subject@owner</c>.</summary>
    public static string RemoveOwner(string subject) => subject.Split('@', 2)[0];

    /// <summary>Whether a writer may still encrypt with the key, because it has not seen a soft deletion.</summary>
    public bool MayBeCached(long nowMs) => Deleted != true || nowMs - DeletedAtMs < KeyMaxAgeMs;

    /// <summary>Names the record of the key's permanent deletion. It reveals neither the key nor its owner.</summary>
    public RecordKey ComputeErasureKey()
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{Key.Subject} {EncryptedKeyMaterial}"));
        return new(RecordKey.Erasure, Convert.ToHexString(hash));
    }

    /// <summary>The key without the members that only the topic has.</summary>
    public Dek ToApiForm() => this with { CopiedFrom = null, DeletedAtMs = null };
}

/// <summary>The keys at one offset of their topic. Immutable.</summary>
internal sealed record KeyState
{
    private const int DekKeyPartCount = 4;

    private static readonly byte[] ErasureValue = "{}"u8.ToArray();

    public static KeyState Empty { get; } = new();

    public ImmutableSortedDictionary<string, Kek> Keks { get; private init; } = ImmutableSortedDictionary.Create<string, Kek>(StringComparer.Ordinal);

    /// <summary>All versions and algorithms of each subject, deleted ones too.</summary>
    public ImmutableDictionary<(string Kek, string Subject), ImmutableList<Dek>> Deks { get; private init; } =
        ImmutableDictionary<(string, string), ImmutableList<Dek>>.Empty;

    /// <summary>Permanent deletions by users. They tell an erased key from one that is lost or never came.</summary>
    public ImmutableHashSet<RecordKey> Erasures { get; private init; } = [];

    /// <summary>The record keys of all KEKs, DEKs and erasures.</summary>
    public IEnumerable<RecordKey> All => Keks.Values.Select(kek => kek.Key)
        .Concat(Deks.Values.SelectMany(deks => deks).Select(dek => dek.Key))
        .Concat(Erasures);

    public static KeyValuePair<RecordKey, byte[]?> ToErasureRecord(Dek dek) =>
        new(dek.ComputeErasureKey(), ErasureValue);

    public static KeyValuePair<RecordKey, byte[]?> ToRecord(Kek kek) =>
        new(kek.Key, JsonSerializer.SerializeToUtf8Bytes(kek, RegistryJson.Relaxed.Kek));

    public static KeyValuePair<RecordKey, byte[]?> RecordOf(Dek dek) =>
        new(dek.Key, JsonSerializer.SerializeToUtf8Bytes(dek, RegistryJson.Relaxed.Dek));

    public IEnumerable<Dek> GetDeks(string kek) => Deks.Where(dek => dek.Key.Kek == kek).SelectMany(dek => dek.Value);

    public Dek? FindDek(RecordKey key) =>
        Deks.GetValueOrDefault(ParseKekAndSubject(key))?.Find(candidate => candidate.Key == key);

    /// <summary>Whether this very key was deleted permanently, and not registered again.</summary>
    public bool IsErased(Dek dek) =>
        FindDek(dek.Key)?.EncryptedKeyMaterial != dek.EncryptedKeyMaterial
        && Erasures.Contains(dek.ComputeErasureKey());

    /// <inheritdoc cref="RegistryState.SerializeValue"/>
    public byte[]? SerializeValue(RecordKey key)
    {
        if (key.KeyType == RecordKey.Erasure)
        {
            return Erasures.Contains(key) ? ErasureValue : null;
        }

        if (key.KeyType == RecordKey.Kek)
        {
            var kek = Keks.GetValueOrDefault(key.Subject ?? "");
            return kek is null ? null : ToRecord(kek).Value;
        }

        var dek = FindDek(key);
        return dek is null ? null : RecordOf(dek).Value;
    }

    /// <inheritdoc cref="RegistryState.ApplyRecord"/>
    public KeyState ApplyRecord(RecordKey key, byte[]? value) => key.KeyType switch
    {
        RecordKey.Kek => ApplyKekRecord(key, value),
        RecordKey.Erasure => this with { Erasures = value is null ? Erasures.Remove(key) : Erasures.Add(key) },
        _ => ApplyDekRecord(key, value),
    };

    private KeyState ApplyKekRecord(RecordKey key, byte[]? value)
    {
        var name = key.Subject ?? throw new JsonException("Its key has no name.");
        if (value is null)
        {
            return this with { Keks = Keks.Remove(name) };
        }

        var kek = JsonSerializer.Deserialize(value, RegistryJson.Relaxed.Kek);
        if (kek is null || kek.Key != key)
        {
            throw CreateKeyMismatchError();
        }

        return this with { Keks = Keks.SetItem(name, kek) };
    }

    private KeyState ApplyDekRecord(RecordKey key, byte[]? value)
    {
        var group = ParseKekAndSubject(key);
        var deks = Deks.GetValueOrDefault(group, []).RemoveAll(candidate => candidate.Key == key);
        if (value is not null)
        {
            var dek = JsonSerializer.Deserialize(value, RegistryJson.Relaxed.Dek);
            if (dek?.Version is null || dek.Key != key)
            {
                throw CreateKeyMismatchError();
            }

            deks = deks.Add(dek);
        }

        return this with { Deks = deks.IsEmpty ? Deks.Remove(group) : Deks.SetItem(group, deks) };
    }

    private static JsonException CreateKeyMismatchError() =>
        new("It is another encryption key than the record's key names.");

    private static (string Kek, string Subject) ParseKekAndSubject(RecordKey key) =>
        key.Subject?.Split('/', DekKeyPartCount) is [_, _, var kek, var subject] ? (kek, subject) : ("", "");
}
