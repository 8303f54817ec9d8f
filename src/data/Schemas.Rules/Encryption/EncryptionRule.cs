using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Schemas.Rules;

/// <summary>
/// Runs an encryption rule. All errors are thrown as <see cref="FormatException"/>, and never include field values.
/// </summary>
/// <remarks>
/// If keys are rotated, the ciphertext is prefixed with a zero byte and the key's version (i32, big-endian). In a
/// string field, the result is encoded as base64.
/// </remarks>
internal sealed class EncryptionRule
{
    public const string PayloadRuleType = "ENCRYPT_PAYLOAD";

    private const string ByOwnerRuleType = "ENCRYPT_BY_OWNER";
    private const string OwnerFieldParameter = "encrypt.owner.field";
    private const int VersionPrefixBytes = 5;

    private readonly SchemaRule _rule;
    private readonly SchemaRules _ruleSet;
    private readonly bool _isEncrypting;
    private readonly KeyName _key;
    private readonly string? _ownerField;

    public EncryptionRule(SchemaRule rule, SchemaRules set, RuleMode mode)
    {
        _rule = rule;
        _ruleSet = set;
        _isEncrypting = mode == RuleMode.Write;
        if (rule.Kind != RuleKind.Transform)
        {
            throw new FormatException("A rule that encrypts needs the kind TRANSFORM.");
        }

        var kekName = Require("encrypt.kek.name");
        var algorithm = Find("encrypt.dek.algorithm") ?? DataKey.Aes256Gcm;
        if (algorithm is not (DataKey.Aes128Gcm or DataKey.Aes256Gcm or DataKey.Aes256Siv))
        {
            throw new FormatException(
                $"encrypt.dek.algorithm is AES256_GCM, AES128_GCM or AES256_SIV, not '{algorithm}'.");
        }

        var expiry = Find("encrypt.dek.expiry.days") ?? "0";
        if (!int.TryParse(expiry, NumberStyles.None, CultureInfo.InvariantCulture, out var expiryDays))
        {
            throw new FormatException("encrypt.dek.expiry.days is no number of days.");
        }

        _key = new KeyName(kekName, Find("encrypt.kms.type"), Find("encrypt.kms.key.id"), algorithm, expiryDays)
        {
            Version = _isEncrypting ? null : 1,
        };
        _ownerField = rule.Type == ByOwnerRuleType ? Require(OwnerFieldParameter) : null;

        string? Find(string name) => set.ParameterOf(rule, name) is { Length: > 0 } value ? value : null;

        string Require(string name) => Find(name) ?? throw new FormatException($"The rule has no parameter '{name}'.");
    }

    /// <summary>The key for all records; null if the key's owner or version is taken from each record.</summary>
    public KeyName? FixedKey => _ownerField is null && (_isEncrypting || _key.ExpiryDays == 0) ? _key : null;

    /// <summary>
    /// Whether a rule selects a field. A rule without tags selects every field except nested records, whose own fields
    /// are selected instead.
    /// </summary>
    public static bool AppliesToField(SchemaRule rule, SchemaRules set, FieldContext place)
    {
        if (rule.Tags.Count == 0)
        {
            return place.TypeName != FieldContext.Record;
        }

        // Brokers and serializers ask for each field of each record, so the usual case allocates nothing.
        for (var index = 0; index < place.Tags.Count; index++)
        {
            if (rule.Tags.Contains(place.Tags[index]))
            {
                return true;
            }
        }

        return set.Tags.Count > 0 && set.TagsOf(place.FullName).Any(rule.Tags.Contains);
    }

    public byte[] RunOnPayload(ReadOnlySpan<byte> data, IDataKeys? keys) => EncryptOrDecrypt(data, _key, keys);

    public object? RunOnFields(object? message, DataValues values, IDataKeys? keys)
    {
        if (_ownerField is not null)
        {
            RequireOwnerUnencrypted(message, values);
        }

        return _isEncrypting ? EncryptFields(message, values, keys) : DecryptFields(message, values, keys);
    }

    private static FormatException CreateUnencryptableError(FieldContext place) =>
        new($"{place.FullName} cannot be encrypted: the schema must declare it as a string or as bytes, under exactly its name.");

    private object? DecryptFields(object? message, DataValues values, IDataKeys? keys)
    {
        KeyName? key = null;
        return ChangeSelectedFields(message, values, (place, value) => (place.TypeName, value) switch
        {
            // Ciphertext is never empty. An empty value is the default of a field that the writer did not have or set.
            ("STRING", string { Length: > 0 } text) =>
                Encoding.UTF8.GetString(
                    EncryptOrDecrypt(Convert.FromBase64String(text), key ??= ResolveKeyName(message), keys)),
            ("BYTES", byte[] { Length: > 0 } bytes) => EncryptOrDecrypt(bytes, key ??= ResolveKeyName(message), keys),
            _ => value,
        });
    }

    private object? EncryptFields(object? message, DataValues values, IDataKeys? keys)
    {
        KeyName? key = null;
        List<(FieldContext Place, string Plain, string Cipher)> encryptedStrings = [];
        List<(FieldContext Place, string Text)> undeclaredStrings = [];
        var result = ChangeSelectedFields(message, values, (place, value) =>
        {
            switch (place.TypeName, value)
            {
                case ("STRING", string text):
                    var plainBytes = Encoding.UTF8.GetBytes(text);
                    key ??= ResolveKeyName(message);
                    var cipher = Convert.ToBase64String(EncryptOrDecrypt(plainBytes, key, keys));
                    encryptedStrings.Add((place, text, cipher));
                    return cipher;
                case ("BYTES", byte[] bytes):
                    return EncryptOrDecrypt(bytes, key ??= ResolveKeyName(message), keys);
                case (FieldContext.Other, string text) when values is JsonSchemaValues:
                    undeclaredStrings.Add((place, text));
                    return text;
                default:
                    throw CreateUnencryptableError(place);
            }
        });
        if (values is JsonSchemaValues)
        {
            // Several subschemas may describe the same value, so it may be visited more than once. It is enough that
            // one visit encrypted it.
            var handledStrings = encryptedStrings.SelectMany(text => new object[] { text.Plain, text.Cipher })
                .ToHashSet(ReferenceEqualityComparer.Instance);
            if (undeclaredStrings.Find(entry => !handledStrings.Contains(entry.Text)).Place is { } unencryptedField)
            {
                throw CreateUnencryptableError(unencryptedField);
            }

            RequireReadersFindFields(result, values, encryptedStrings.Select(text => text.Place));
        }

        return result;
    }

    /// <summary>
    /// Checks that readers will select the same fields for decryption. They choose among a JSON schema's alternatives
    /// by validating the encrypted data, and ciphertext may fail a pattern or length constraint.
    /// </summary>
    private void RequireReadersFindFields(object? encrypted, DataValues values, IEnumerable<FieldContext> places)
    {
        List<string> found = [];
        ChangeSelectedFields(encrypted, values, (place, value) =>
        {
            if (place.TypeName == "STRING")
            {
                found.Add(place.FullName);
            }

            return value;
        });
        if (!found.Order(StringComparer.Ordinal)
            .SequenceEqual(places.Select(place => place.FullName).Order(StringComparer.Ordinal)))
        {
            throw new FormatException(
                "Readers would not decrypt the record: with its ciphertext it fits another alternative of the schema. "
                + "Remove the pattern, format or length of the tagged fields there.");
        }
    }

    /// <summary>
    /// Checks that neither this rule nor an earlier one encrypts the owner field. An encrypted owner would differ in
    /// every record, so the owner's data could no longer be erased by deleting the owner's key.
    /// </summary>
    private void RequireOwnerUnencrypted(object? message, DataValues values)
    {
        var rulesUpToThis = _ruleSet.Encrypting.TakeWhile(rule => rule != _rule).Append(_rule);
        values.ChangeFields(message, (place, value) =>
        {
            var isOwner = value is not null && place.Name == _ownerField && ReferenceEquals(place.Message, message);
            if (isOwner
                && rulesUpToThis.Any(rule => rule.Type != PayloadRuleType && AppliesToField(rule, _ruleSet, place)))
            {
                throw new FormatException($"{place.FullName} names the owner of the key, so it cannot be encrypted.");
            }

            return value;
        });
    }

    private object? ChangeSelectedFields(object? message, DataValues values, FieldChange change) =>
        values.ChangeFields(
            message,
            (place, value) =>
                value is not null && AppliesToField(_rule, _ruleSet, place) ? change(place, value) : value);

    private KeyName ResolveKeyName(object? message)
    {
        if (_ownerField is null)
        {
            return _key;
        }

        if (message is ValueMap record
            && record.TryGet(_ownerField, out var owner)
            && owner is long or ulong or string { Length: > 0 })
        {
            return _key with { Owner = Convert.ToString(owner, CultureInfo.InvariantCulture) };
        }

        throw new FormatException(
            $"The field '{_ownerField}' names the owner of the key, and has no text and no whole number.");
    }

    private byte[] EncryptOrDecrypt(ReadOnlySpan<byte> data, KeyName name, IDataKeys? keys)
    {
        if (keys is null)
        {
            throw new FormatException("This program has no encryption keys. Use a serializer that has a key service.");
        }

        if (_isEncrypting)
        {
            var key = keys.Find(name);
            Span<byte> prefix = stackalloc byte[VersionPrefixBytes];
            BinaryPrimitives.WriteInt32BigEndian(prefix[1..], key.Version);
            return name.ExpiryDays == 0 ? key.Encrypt(data) : [.. prefix, .. key.Encrypt(data)];
        }

        if (name.ExpiryDays > 0)
        {
            var hasPrefix = data.Length >= VersionPrefixBytes && data[0] == 0;
            var version = hasPrefix ? BinaryPrimitives.ReadInt32BigEndian(data[1..]) : 0;
            if (version <= 0)
            {
                throw new FormatException("The encrypted data does not begin with the version of its key.");
            }

            name = name with { Version = version };
            data = data[VersionPrefixBytes..];
        }

        try
        {
            return keys.Find(name).Decrypt(data);
        }
        catch (CryptographicException e)
        {
            keys.ReportMismatch(name);
            throw new FormatException(
                "The data cannot be decrypted: it was changed, or encrypted with another key.", e);
        }
    }
}
