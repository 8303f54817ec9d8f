using System.Text.Json;
using System.Text.Json.Serialization;

namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// The key of a record in <c>_schemas</c>. It is serialized exactly as Confluent's registry does, because compaction
/// compares keys byte by byte.
/// </summary>
/// <remarks>
/// <code>
/// {"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}
/// {"keytype":"CONFIG","subject":null,"magic":0}
/// {"keytype":"MODE","subject":null,"magic":0}
/// {"keytype":"DELETE_SUBJECT","subject":"orders-value","magic":0}
/// {"keytype":"NOOP","magic":0}
/// </code>
/// Early versions wrote schemas with magic 0 and the properties in another order.
/// </remarks>
/// <param name="Subject">Null for the whole registry.</param>
internal sealed record RecordKey(string KeyType, string? Subject = null, int? Version = null)
{
    public const string Schema = "SCHEMA";
    public const string Config = "CONFIG";
    public const string Mode = "MODE";
    public const string DeleteSubject = "DELETE_SUBJECT";
    public const string Noop = "NOOP";
    public const string Kek = "KEK";
    public const string Dek = "DEK";
    public const string Erasure = "ERASURE";

    /// <summary>Confluent's registry ignores the value under this key, so it can hold <see cref="UsedIds"/>.</summary>
    public static RecordKey UsedIds { get; } = new(Noop);

    public static RecordKey Of(SubjectVersion version) => new(Schema, version.Subject, version.Version);

    /// <summary>
    /// The key of a level's settings or mode. The default context is empty in a state, and null in a key.
    /// </summary>
    public static RecordKey ForLevel(string keyType, string level) => new(keyType, level.Length == 0 ? null : level);

    public byte[] ToBytes() => KeyType switch
    {
        Schema => JsonSerializer.SerializeToUtf8Bytes(
            new SchemaKeyJson(KeyType, Subject!, Version!.Value, Magic: 1), RegistryJson.Relaxed.SchemaKeyJson),
        Noop => JsonSerializer.SerializeToUtf8Bytes(
            new NoopKeyJson(KeyType, Magic: 0), RegistryJson.Relaxed.NoopKeyJson),
        _ => JsonSerializer.SerializeToUtf8Bytes(
            new SubjectKeyJson(KeyType, Subject, Magic: 0), RegistryJson.Relaxed.SubjectKeyJson),
    };

    /// <returns>Null if the bytes are not a registry key.</returns>
    public static RecordKey? Read(ReadOnlySpan<byte> bytes)
    {
        try
        {
            var key = JsonSerializer.Deserialize(bytes, RegistryJson.Relaxed.AnyKeyJson);
            if (key?.KeyType is null)
            {
                return null;
            }

            return new RecordKey(key.KeyType, key.Subject, key.Version);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

internal sealed record SchemaKeyJson(
    [property: JsonPropertyName("keytype")] string KeyType, string Subject, int Version, int Magic);

internal sealed record SubjectKeyJson(
    [property: JsonPropertyName("keytype")] string KeyType,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Subject,
    int Magic);

internal sealed record NoopKeyJson([property: JsonPropertyName("keytype")] string KeyType, int Magic);

internal sealed record AnyKeyJson(
    [property: JsonPropertyName("keytype")] string? KeyType, string? Subject, int? Version);
