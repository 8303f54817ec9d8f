using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Schemas.Rules;

/// <summary>
/// Runs a schema's data rules, in the same order and with the same meaning as Confluent's clients. Thread-safe.
/// </summary>
internal sealed class DataRules
{
    private const string Hidden = "<REDACTED>";

    private static readonly ConditionalWeakTable<SchemaRules, ConcurrentDictionary<RuleMode, DataRules?>> Cache = [];

    private readonly RegisteredSchema _schema;
    private readonly RuleMode _mode;
    private readonly RuleSequence _rules;
    private readonly bool _encryptsFields;
    private readonly SchemaRule[] _encrypting;

    /// <summary>The rules for the encoded bytes. They run last when writing, and first when reading.</summary>
    private readonly RuleSequence _payload;
    private readonly ConcurrentDictionary<string, DataValues> _values = new();

    private DataRules(RegisteredSchema schema, RuleMode mode, IReadOnlyList<SchemaRule> rules)
    {
        _schema = schema;
        _mode = mode;
        _rules = new RuleSequence(
            schema.Rules!, mode, [.. rules.Where(rule => rule.Type != EncryptionRule.PayloadRuleType)]);
        _payload = new RuleSequence(
            schema.Rules!, mode, [.. rules.Where(rule => rule.Type == EncryptionRule.PayloadRuleType)]);
        _encryptsFields = mode == RuleMode.Write && _rules.Keys.Any();
        _encrypting = [.. schema.Rules!.Encrypting];
        Keys = [.. _rules.Keys, .. _payload.Keys];
    }

    /// <inheritdoc cref="RuleSequence.Keys"/>
    internal IReadOnlyList<KeyName?> Keys { get; }

    /// <summary>Gets the rules of a schema. They are cached, so this may be called for every record.</summary>
    /// <param name="mode"><see cref="RuleMode.Write"/> or <see cref="RuleMode.Read"/>.</param>
    /// <returns>Null if there are no rules to run, as for most schemas. The data is then used as it is.</returns>
    public static DataRules? Of(RegisteredSchema schema, RuleMode mode)
    {
        if (schema.Rules is null)
        {
            return null;
        }

        return Cache.GetOrCreateValue(schema.Rules)
            .GetOrAdd(mode, static (mode, schema) => Select(schema, mode, _ => true), schema);
    }

    /// <summary>Gets some of a schema's rules, without caching them.</summary>
    /// <inheritdoc cref="Of(RegisteredSchema, RuleMode)" path="/returns"/>
    internal static DataRules? Select(RegisteredSchema schema, RuleMode mode, Func<SchemaRule, bool> wanted)
    {
        var applicable = (schema.Rules?.DomainRules.Concat(schema.Rules.EncodingRules) ?? [])
            .Where(rule => (rule.Mode == mode || rule.Mode == RuleMode.WriteRead) && wanted(rule));
        var rules = applicable.ToList();
        if (mode == RuleMode.Read)
        {
            // Reading undoes the transforms of writing, so it runs them in reverse order.
            rules.Reverse();
        }

        return rules.Count > 0 ? new DataRules(schema, mode, rules) : null;
    }

    /// <summary>Refuses to write with a version that lacks the encryption of the subject's newest version.</summary>
    /// <remarks>
    /// For writers that look up the version of their own schema. A registration is checked by the registry.
    /// </remarks>
    /// <exception cref="InvalidSchemaException">
    /// The newest version encrypts, and this one lacks the rule or a tag.
    /// </exception>
    /// <exception cref="RegistryException">The registry does not respond.</exception>
    public static async Task RequireEncryptionKeptAsync(
        ISchemaRegistry registry, string subject, RegisteredSchema found, CancellationToken cancellation = default)
    {
        var newest = await registry.GetVersionAsync(subject, cancellation: cancellation).ConfigureAwait(false);
        // The newest version may come from a cache, and be older than the one that was found.
        if (!(found.Version > newest.Version)
            && newest.Rules?.FindLostEncryption(newest.Schema, found.Rules, found.Schema) is not null)
        {
            throw new InvalidSchemaException(
                $"Version {newest.Version} of '{subject}' encrypts data, and version {found.Version} would write it in clear. "
                + "Write with the newest version (use.latest.version).");
        }
    }

    /// <summary>Runs the rules on the data of one record, without the frame that names its schema.</summary>
    /// <param name="messageIndexes">Protobuf only: the indexes of the message type in the schema's file.</param>
    /// <param name="passed">
    /// The name of a rule to skip, because the record has already failed it. Records in dead letter topics have it in a
    /// header.
    /// </param>
    /// <returns>The transformed data; the same bytes if no rule transforms it.</returns>
    /// <exception cref="RuleException">A rule rejects the record, or cannot be run.</exception>
    /// <exception cref="FormatException">The bytes do not fit the schema.</exception>
    public ReadOnlyMemory<byte> Run(
        ReadOnlyMemory<byte> data, IReadOnlyList<int>? messageIndexes = null, string? passed = null) =>
        Run(data, messageIndexes, passed, keys: null);

    /// <summary>As the public method, with the keys for rules that encrypt.</summary>
    internal ReadOnlyMemory<byte> Run(
        ReadOnlyMemory<byte> data, IReadOnlyList<int>? messageIndexes, string? passed, IDataKeys? keys)
    {
        if (_mode == RuleMode.Write)
        {
            return RunOnPayload(RunOnValue(data, messageIndexes, passed, keys), keys);
        }

        return RunOnValue(RunOnPayload(data, keys), messageIndexes, passed, keys);
    }

    private ReadOnlyMemory<byte> RunOnPayload(ReadOnlyMemory<byte> data, IDataKeys? keys)
    {
        if (_payload.IsEmpty)
        {
            return data;
        }

        // Bytes that stay encrypted must not be parsed: Protobuf and Avro might take them for a value.
        var result = _payload.Run(data.ToArray(), values: null, passed: null, keys, out var last);
        if (last is null)
        {
            throw new FormatException("The record is encrypted as a whole, and cannot be read without its key.");
        }

        return (byte[])result!;
    }

    private ReadOnlyMemory<byte> RunOnValue(
        ReadOnlyMemory<byte> data, IReadOnlyList<int>? messageIndexes, string? passed, IDataKeys? keys)
    {
        if (_rules.IsEmpty)
        {
            return data;
        }

        RuleBudget.Begin();
        var values = GetValueConverter(messageIndexes);
        var value = values.Read(data.Span);
        if (_encryptsFields && values.FindUnknown(data.Span) is { } field)
        {
            throw new FormatException($"{field} is not in the schema that encrypts, and would be written in clear.");
        }

        if (_encryptsFields && values.FindPackedSecret(data.Span, HasEncryptedTag) is { } packed)
        {
            throw new FormatException(
                $"{packed} is in a google.protobuf.Any, and would be written in clear. An Any may only hold types that "
                + "the schema declares or imports, and no field that is to be encrypted.");
        }

        var result = _rules.Run(value, values, passed, keys, out var last);
        if (last is null)
        {
            return data;
        }

        if (_mode == RuleMode.Write
            && _rules.FirstWholeValueTransform is { } rule
            && values.FindDropped(data.Span) is { } lost)
        {
            throw new RuleException(rule, _mode, $"{lost} is not in the schema, and would be lost.");
        }

        var changed = new ArrayBufferWriter<byte>(Math.Max(1, data.Length));
        try
        {
            values.Write(result, changed);
            return _rules.FirstWholeValueTransform is null
                ? values.KeepUnknown(data.Span, changed.WrittenMemory)
                : changed.WrittenMemory;
        }
        catch (FormatException e)
        {
            throw new RuleException(last, _mode, $"Its result does not fit the schema: {e.Message}", e);
        }
    }

    /// <summary>Finds a field of written data that is to be encrypted, and is no ciphertext. Needs no key.</summary>
    /// <returns>The field's full name; null if there is none.</returns>
    /// <exception cref="FormatException">The bytes do not fit the schema.</exception>
    internal string? FindPlaintext(ReadOnlySpan<byte> data, IReadOnlyList<int>? messageIndexes)
    {
        if (!_encryptsFields || !_payload.IsEmpty)
        {
            return null;
        }

        RuleBudget.Begin();
        var values = GetValueConverter(messageIndexes);
        string? found = null;
        values.ChangeFields(values.Read(data), (place, value) =>
        {
            if (value is not null && IsEncrypted(place) && !DataKey.MayBeCiphertext(value))
            {
                found ??= place.FullName;
            }

            return value;
        });
        return found ?? values.FindPackedSecret(data, HasEncryptedTag);
    }

    private bool IsEncrypted(FieldContext place)
    {
        foreach (var rule in _encrypting)
        {
            if (EncryptionRule.AppliesToField(rule, _schema.Rules!, place))
            {
                return true;
            }
        }

        return false;
    }

    private bool HasEncryptedTag(string fullName, IReadOnlyList<string> inlineTags) =>
        _schema.Rules!.Encrypting.SelectMany(rule => rule.Tags)
            .Intersect(inlineTags.Concat(_schema.Rules.TagsOf(fullName)))
            .Any();

    /// <summary>
    /// Converts a rejected record to JSON for a dead letter topic. Fields that a rule would have encrypted are
    /// redacted.
    /// </summary>
    /// <remarks>
    /// The whole record is redacted if a secret field cannot hold that text, or if a rule encrypts all of it.
    /// </remarks>
    /// <exception cref="FormatException">The bytes do not fit the schema.</exception>
    internal byte[] Describe(ReadOnlyMemory<byte> data, IReadOnlyList<int>? messageIndexes)
    {
        RuleBudget.Begin();
        if (_schema.Rules!.Encrypts)
        {
            var values = GetValueConverter(messageIndexes);
            var hidesAll = !_payload.IsEmpty;
            var hidden = values.ChangeFields(values.Read(data.Span), (place, value) =>
            {
                var isSecret = value is not null && IsEncrypted(place);
                hidesAll |= isSecret && place.TypeName is not ("STRING" or "BYTES");
                return place.TypeName switch
                {
                    "STRING" when isSecret => Hidden,
                    "BYTES" when isSecret => Encoding.UTF8.GetBytes(Hidden),
                    _ => value,
                };
            });
            if (hidesAll)
            {
                return Encoding.UTF8.GetBytes($"\"{Hidden}\"");
            }

            var changed = new ArrayBufferWriter<byte>();
            values.Write(hidden, changed);
            data = changed.WrittenMemory;
        }

        var text = new ArrayBufferWriter<byte>();
        using (var json =
            new Utf8JsonWriter(text, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            _schema.Schema.CreateJsonCodec(messageIndexes).Read(data.Span, json);
        }

        return text.WrittenSpan.ToArray();
    }

    private DataValues GetValueConverter(IReadOnlyList<int>? messageIndexes) =>
        _values.GetOrAdd(
            messageIndexes is null ? "" : string.Join(',', messageIndexes),
            static (_, of) => DataValues.Of(of.Schema, of.Indexes),
            (_schema.Schema, Indexes: messageIndexes));
}
