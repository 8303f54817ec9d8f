using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Computes a schema's GUID, which is the same in every registry: the MD5 hash of its text, references, metadata and
/// rules.
/// </summary>
/// <remarks>
/// The input of the hash, with strings in UTF-8 and without separators:
/// <code>
/// schema            its text
/// each reference    name, subject, version (big-endian i32)
/// metadata, if any  byte 1, tags, properties, sensitive
/// rules, if any     byte 1, migrationRules, domainRules, encodingRules, enableAt
/// </code>
/// Names within these parts are sorted by their UTF-16 code units.
/// Source: <c>Schema.updateHash</c> in Confluent's client.
/// </remarks>
internal sealed class SchemaGuid : IDisposable
{
    [SuppressMessage(
        "Security",
        "CA5351:Do Not Use Broken Cryptographic Algorithms",
        Justification = "Records carry the hashes of Confluent's registry.")]
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.MD5);

    public static Guid Of(SchemaVersion version)
    {
        using var hasher = new SchemaGuid();
        hasher.AddString(version.RegisteredText ?? version.Schema);
        Span<byte> number = stackalloc byte[sizeof(int)];
        foreach (var reference in version.References ?? [])
        {
            hasher.AddString(reference.Name);
            hasher.AddString(reference.Subject);
            BinaryPrimitives.WriteInt32BigEndian(number, reference.Version);
            hasher._hash.AppendData(number);
        }

        return hasher.FinishHash(version.Metadata, version.RuleSet, separateRules: false);
    }

    /// <summary>A hash of only the metadata and rules, to compare them regardless of the schema.</summary>
    public static Guid Of(JsonElement? metadata, JsonElement? rules)
    {
        using var hasher = new SchemaGuid();
        return hasher.FinishHash(metadata, rules, separateRules: true);
    }

    public void Dispose() => _hash.Dispose();

    /// <param name="separateRules">
    /// Whether to hash a byte 0 before the rules, which marks their start even if there is no metadata.
    /// </param>
    private Guid FinishHash(JsonElement? metadata, JsonElement? rules, bool separateRules)
    {
        if (metadata is { ValueKind: JsonValueKind.Object } metadataObject)
        {
            _hash.AppendData([1]);
            AddMap(metadataObject, "tags");
            AddMap(metadataObject, "properties");
            AddSet(metadataObject, "sensitive");
        }

        if (separateRules)
        {
            _hash.AppendData([0]);
        }

        if (rules is { ValueKind: JsonValueKind.Object } ruleSet)
        {
            _hash.AppendData([1]);
            AddRules(ruleSet, "migrationRules");
            AddRules(ruleSet, "domainRules");
            AddRules(ruleSet, "encodingRules");
            AddProperty(ruleSet, "enableAt");
        }

        return new Guid(_hash.GetHashAndReset(), bigEndian: true);
    }

    private void AddString(string text) => _hash.AppendData(Encoding.UTF8.GetBytes(text));

    private void AddRules(JsonElement rules, string name)
    {
        if (!rules.TryGetProperty(name, out var list) || list.ValueKind != JsonValueKind.Array)
        {
            return;
        }

        foreach (var rule in list.EnumerateArray().Where(rule => rule.ValueKind == JsonValueKind.Object))
        {
            AddProperty(rule, "name");
            AddProperty(rule, "doc");
            AddProperty(rule, "kind", defaultValue: "TRANSFORM");
            AddProperty(rule, "mode", defaultValue: "WRITEREAD");
            AddProperty(rule, "type");
            AddSet(rule, "tags");
            AddMap(rule, "params");
            AddProperty(rule, "expr");
            AddProperty(rule, "onSuccess");
            AddProperty(rule, "onFailure");
            if (rule.TryGetProperty("disabled", out var disabled) && disabled.ValueKind == JsonValueKind.True)
            {
                _hash.AppendData([1]);
            }
        }
    }

    private void AddProperty(JsonElement parent, string name, string defaultValue = "")
    {
        var hasValue = parent.TryGetProperty(name, out var value) && value.ValueKind != JsonValueKind.Null;
        AddString(hasValue ? value.ToString() : defaultValue);
    }

    private void AddSet(JsonElement parent, string name)
    {
        if (parent.TryGetProperty(name, out var set) && set.ValueKind == JsonValueKind.Array)
        {
            AddSet(set);
        }
    }

    private void AddSet(JsonElement set)
    {
        foreach (var text in set.EnumerateArray()
            .Select(value => value.ToString())
            .Distinct()
            .Order(StringComparer.Ordinal))
        {
            AddString(text);
        }
    }

    private void AddMap(JsonElement parent, string name)
    {
        if (!parent.TryGetProperty(name, out var map) || map.ValueKind != JsonValueKind.Object)
        {
            return;
        }

        foreach (var property in map.EnumerateObject().OrderBy(property => property.Name, StringComparer.Ordinal))
        {
            AddString(property.Name);
            if (property.Value.ValueKind == JsonValueKind.Array)
            {
                AddSet(property.Value);
            }
            else
            {
                AddString(property.Value.ToString());
            }
        }
    }
}
