using System.Text.Json;
using Milena.Client;

namespace Milena.Schemas.Serdes;

/// <summary>Returns the subject under which the schema of a record's key or value is registered.</summary>
/// <param name="recordName">The full name of the record or message; null if the schema has none.</param>
public delegate string SubjectNaming(string topic, bool isKey, string? recordName);

/// <summary>
/// How schemas are registered and looked up. The names in parentheses are Confluent's settings, and the defaults are
/// the same.
/// </summary>
public sealed record SchemaSerdeOptions
{
    /// <summary>
    /// Whether a schema is registered when its first record is written. Otherwise it must already be registered
    /// (<c>auto.register.schemas</c>).
    /// </summary>
    public bool AutoRegister { get; init; } = true;

    /// <summary>
    /// Writes with the subject's newest schema instead of the type's own, and registers no schema
    /// (<c>use.latest.version</c>).
    /// </summary>
    /// <remarks>Fields that the type does not have get their defaults.</remarks>
    public bool UseLatestVersion { get; init; }

    /// <summary>
    /// As <see cref="UseLatestVersion"/>, with the newest version whose metadata has these properties
    /// (<c>use.latest.with.metadata</c>).
    /// </summary>
    public IReadOnlyDictionary<string, string>? UseLatestWithMetadata { get; init; }

    /// <summary>
    /// Whether a schema selected by id or as the latest version must be able to read data of the type's own schema
    /// (<c>latest.compatibility.strict</c>, <c>id.compatibility.strict</c>). Off by default, as in Confluent's .NET
    /// serializers; in Java's it is on.
    /// </summary>
    public bool StrictCompatibility { get; init; }

    /// <summary>
    /// Whether JSON is validated against its schema when it is written and read (<c>json.fail.invalid.schema</c>).
    /// </summary>
    public bool ValidateJson { get; init; }

    /// <summary>
    /// Whether written data must meet the conditions in the schema's text, <c>confluent:rules</c>
    /// (<c>validation.rules.execution</c>).
    /// </summary>
    public bool CheckFieldRules { get; init; }

    /// <summary>
    /// Whether a reader of JSON or Protobuf refuses a record of another type: one whose schema has another title, or
    /// whose message has another full name. Use it for a topic with several types.
    /// </summary>
    public bool CheckRecordName { get; init; }

    /// <summary>Writes with the schema that has this id, and registers no schema (<c>use.schema.id</c>).</summary>
    public int? SchemaId { get; init; }

    /// <summary>A schema to register in place of the schema that is derived from the type.</summary>
    public SchemaDefinition? Schema { get; init; }

    /// <summary>
    /// Whether schemas that differ only in order or formatting count as the same (<c>normalize.schemas</c>).
    /// </summary>
    public bool Normalize { get; init; }

    /// <summary>
    /// How subjects are named: one of <see cref="SubjectNames"/>, or a custom function (<c>subject.name.strategy</c>).
    /// </summary>
    public SubjectNaming Subject { get; init; } = SubjectNames.Topic;

    /// <summary>
    /// Whether the schema is identified in a record header instead of before the data. Readers accept both.
    /// </summary>
    public bool IdInHeader { get; init; }

    /// <summary>
    /// Whether the rules of schemas are run. If not, JSON and Protobuf are read without asking the registry.
    /// </summary>
    /// <remarks>If this is false, writing with a schema that has encryption rules fails.</remarks>
    public bool RunRules { get; init; } = true;

    /// <summary>
    /// The client that sends refused records to a rule's <c>dlq.topic</c> if the rule's action is DLQ.
    /// </summary>
    public MilenaClient? DeadLetters { get; init; }

    /// <summary>
    /// How values become JSON, for <see cref="SchemaSerdes.Json"/>. Null for the defaults of
    /// <see cref="JsonSerializer"/>.
    /// </summary>
    public JsonSerializerOptions? Json { get; init; }
}

/// <summary>How Confluent's serializers name subjects.</summary>
public static class SubjectNames
{
    /// <summary><c>orders-value</c>: one schema for a topic (<c>TopicNameStrategy</c>).</summary>
    public static SubjectNaming Topic { get; } = static (topic, isKey, _) => isKey ? $"{topic}-key" : $"{topic}-value";

    /// <summary><c>shop.Order</c>: one schema for a record type, in all topics (<c>RecordNameStrategy</c>).</summary>
    public static SubjectNaming Record { get; } = static (_, _, recordName) => RequireRecordName(recordName);

    /// <summary>
    /// <c>orders-shop.Order</c>: a topic has records of several types (<c>TopicRecordNameStrategy</c>).
    /// </summary>
    public static SubjectNaming TopicRecord { get; } =
        static (topic, _, recordName) => $"{topic}-{RequireRecordName(recordName)}";

    private static string RequireRecordName(string? recordName) =>
        recordName ?? throw new InvalidOperationException(
            $"The schema has no name that its subject could have: use {nameof(SubjectNames)}.{nameof(Topic)}.");
}
