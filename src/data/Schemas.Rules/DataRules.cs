using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Schemas.Rules;

/// <summary>Runs a schema's data rules, in the same order and with the same meaning as Confluent's clients. Thread-safe.</summary>
public sealed class DataRules
{
    private const string Hidden = "<REDACTED>";

    private static readonly ConditionalWeakTable<SchemaRules, ConcurrentDictionary<RuleMode, DataRules?>> Made = [];

    private readonly RegisteredSchema _schema;
    private readonly RuleMode _mode;
    private readonly RuleSequence _rules;
    private readonly ConcurrentDictionary<string, DataValues> _values = new();

    private DataRules(RegisteredSchema schema, RuleMode mode, RuleSequence rules) => (_schema, _mode, _rules) = (schema, mode, rules);

    /// <summary>Gets the rules of a schema. They are cached, so this may be called for every record.</summary>
    /// <param name="mode"><see cref="RuleMode.Write"/> or <see cref="RuleMode.Read"/>.</param>
    /// <returns>Null if there are no rules to run, as for most schemas. The data is then used as it is.</returns>
    public static DataRules? Of(RegisteredSchema schema, RuleMode mode) =>
        schema.Rules is null
            ? null
            : Made.GetOrCreateValue(schema.Rules).GetOrAdd(mode, static (mode, schema) => Make(schema, schema.Rules!, mode), schema);

    private static DataRules? Make(RegisteredSchema schema, SchemaRules rules, RuleMode mode)
    {
        // Encoding rules run last when writing, and first when reading.
        var meant = rules.DomainRules.Concat(rules.EncodingRules).Where(rule => rule.Mode == mode || rule.Mode == RuleMode.WriteRead);
        var sequence = new RuleSequence(rules, mode, [.. mode == RuleMode.Read ? meant.Reverse() : meant]);
        return sequence.IsEmpty ? null : new DataRules(schema, mode, sequence);
    }

    /// <summary>Runs the rules on the data of one record, without the frame that names its schema.</summary>
    /// <param name="messageIndexes">Protobuf only: the indexes of the message type in the schema's file.</param>
    /// <param name="passed">
    /// The name of a rule to skip, because the record has already failed it. Records in dead letter topics have it in a header.
    /// </param>
    /// <returns>The transformed data; the same bytes if no rule transforms it.</returns>
    /// <exception cref="RuleException">A rule rejects the record, or cannot be run.</exception>
    /// <exception cref="FormatException">The bytes do not fit the schema.</exception>
    public ReadOnlyMemory<byte> Run(ReadOnlyMemory<byte> data, IReadOnlyList<int>? messageIndexes = null, string? passed = null)
    {
        RuleBudget.Begin();
        var values = ValuesOf(messageIndexes);
        var result = _rules.Run(values.Read(data.Span), values, passed, out var last);
        if (last is null)
        {
            return data;
        }

        var changed = new ArrayBufferWriter<byte>(data.Length);
        try
        {
            values.Write(result, changed);
        }
        catch (FormatException e)
        {
            throw new RuleException(last, _mode, $"Its result does not fit the schema: {e.Message}", e);
        }

        return changed.WrittenMemory;
    }

    /// <summary>Converts a rejected record to JSON for a dead letter topic. Fields that a rule would have encrypted are redacted.</summary>
    /// <exception cref="FormatException">The bytes do not fit the schema.</exception>
    internal byte[] Describe(ReadOnlyMemory<byte> data, IReadOnlyList<int>? messageIndexes)
    {
        RuleBudget.Begin();
        var encrypting = _schema.Rules!.DomainRules.Concat(_schema.Rules.EncodingRules)
            .Where(rule => rule.Type is "ENCRYPT" or "ENCRYPT_PAYLOAD").ToList();
        if (encrypting.Count > 0)
        {
            var values = ValuesOf(messageIndexes);
            var tags = encrypting.SelectMany(rule => rule.Tags).ToHashSet();
            var hidden = values.ChangeFields(values.Read(data.Span), (place, value) =>
                tags.Count > 0 && !tags.Overlaps(place.Tags.Concat(_schema.Rules.TagsOf(place.FullName))) ? value
                : place.TypeName == "STRING" ? Hidden
                : place.TypeName == "BYTES" ? Encoding.UTF8.GetBytes(Hidden)
                : value);
            var changed = new ArrayBufferWriter<byte>();
            values.Write(hidden, changed);
            data = changed.WrittenMemory;
        }

        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            _schema.Schema.CreateJsonCodec(messageIndexes).Read(data.Span, json);
        }

        return text.WrittenSpan.ToArray();
    }

    private DataValues ValuesOf(IReadOnlyList<int>? messageIndexes) =>
        _values.GetOrAdd(
            messageIndexes is null ? "" : string.Join(',', messageIndexes),
            static (_, of) => DataValues.Of(of.Schema, of.Indexes),
            (_schema.Schema, Indexes: messageIndexes));
}
