using System.Text.Json;
using Milena.Client;

namespace Milena.Schemas.Serdes;

/// <summary>Names the subject under which the schema of a record's key or value stands.</summary>
/// <param name="recordName">The full name of the record or message; null where the schema has none.</param>
public delegate string SubjectNaming(string topic, bool isKey, string? recordName);

/// <summary>How schemas are registered and found. Names in parentheses are those of Confluent's settings, whose defaults these are.</summary>
public sealed record SchemaSerdeOptions
{
    /// <summary>Whether a schema is registered when the first record with it is written; otherwise it has to be there (<c>auto.register.schemas</c>).</summary>
    public bool AutoRegister { get; init; } = true;

    /// <summary>Writes with the newest schema of the subject, whatever the type's own is, and registers none (<c>use.latest.version</c>).</summary>
    /// <remarks>Fields that the type does not have get their defaults.</remarks>
    public bool UseLatestVersion { get; init; }

    /// <summary>Writes with the schema of this id, and registers none (<c>use.schema.id</c>).</summary>
    public int? SchemaId { get; init; }

    /// <summary>Registered in place of the schema that follows from the type.</summary>
    public SchemaDefinition? Schema { get; init; }

    /// <summary>Whether schemas that differ only in their order or writing count as the same (<c>normalize.schemas</c>).</summary>
    public bool Normalize { get; init; }

    /// <summary>One of <see cref="SubjectNames"/>, or a function of one's own (<c>subject.name.strategy</c>).</summary>
    public SubjectNaming Subject { get; init; } = SubjectNames.Topic;

    /// <summary>Whether a header tells the schema, and the data stands alone. Readers accept both.</summary>
    public bool IdInHeader { get; init; }

    /// <summary>Whether the rules of schemas are run. Without them, JSON and Protobuf are read without asking the registry.</summary>
    public bool RunRules { get; init; } = true;

    /// <summary>Sends refused records to the topic that a rule names with <c>dlq.topic</c>, where its action is DLQ.</summary>
    public MilenaClient? DeadLetters { get; init; }

    /// <summary>How values become JSON, for <see cref="SchemaSerdes.Json"/>. Null for the defaults of <see cref="JsonSerializer"/>.</summary>
    public JsonSerializerOptions? Json { get; init; }
}

/// <summary>How Confluent's serializers name subjects.</summary>
public static class SubjectNames
{
    /// <summary><c>orders-value</c>: one schema for a topic (<c>TopicNameStrategy</c>).</summary>
    public static SubjectNaming Topic { get; } = static (topic, isKey, _) => isKey ? $"{topic}-key" : $"{topic}-value";

    /// <summary><c>shop.Order</c>: one schema for a record, wherever it is sent (<c>RecordNameStrategy</c>).</summary>
    public static SubjectNaming Record { get; } = static (_, _, recordName) => Known(recordName);

    /// <summary><c>orders-shop.Order</c>: a topic has records of several types (<c>TopicRecordNameStrategy</c>).</summary>
    public static SubjectNaming TopicRecord { get; } = static (topic, _, recordName) => $"{topic}-{Known(recordName)}";

    private static string Known(string? recordName) =>
        recordName ?? throw new InvalidOperationException($"The schema has no name that its subject could have: use {nameof(SubjectNames)}.{nameof(Topic)}.");
}
