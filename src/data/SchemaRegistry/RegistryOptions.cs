using Milena.Client;
using Milena.SchemaRegistry.Mirroring;

namespace Milena.SchemaRegistry;

/// <summary>The options of a registry. Confluent's names for them are in parentheses.</summary>
public sealed record RegistryOptions
{
    public const string DefaultTopic = "_schemas";

    /// <summary>
    /// The topic that stores the schemas (<c>kafkastore.topic</c>). Encryption keys are stored in a topic of the same
    /// name with the suffix <c>_keys</c>.
    /// </summary>
    public string Topic { get; init; } = DefaultTopic;

    /// <summary>
    /// How long a change may take, and how long a request waits while the registry starts
    /// (<c>kafkastore.timeout.ms</c>; Confluent's default is 500 ms).
    /// </summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The largest record that is sent. The topic's <c>max.message.bytes</c> is a bound too.</summary>
    public int MaxRecordBytes { get; init; } = 16 << 20;

    /// <summary>The pause before reading the topic continues after a failure.</summary>
    public TimeSpan RetryBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether a subject without a context is looked for in the other contexts too, as in Confluent's registry.
    /// </summary>
    /// <remarks>
    /// Use with care: a record carries a schema id but no context. If the schema came from another context, a reader
    /// that looks up the id without the subject gets a different schema.
    /// </remarks>
    public bool SearchesContexts { get; init; }

    /// <summary>
    /// Returns whether a deleted topic is created again from memory. False for a broker that only checks records.
    /// </summary>
    public Func<bool> RestoresTopic { get; init; } = () => true;

    /// <summary>
    /// Returns the mirrors that currently copy schemas into this registry. The registry fetches missing schemas from
    /// their sources, and avoids assigning ids that those sources use.
    /// </summary>
    public Func<IReadOnlyList<RegistryMirror>> Mirrors { get; init; } = () => [];

    /// <summary>
    /// Returns the last four digits for new schema ids if the cluster has or had a mirror; otherwise null. The source
    /// cluster uses different digits, so the ids do not collide.
    /// </summary>
    public Func<int?> IdentitySlot { get; init; } = () => null;

    /// <summary>
    /// The clock of timeouts and of the periodic check. Pauses before a retry follow the system's clock.
    /// </summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The settings that the topic is created with.</summary>
    internal IReadOnlyDictionary<string, string> TopicSettings { get; init; } = StateTopics.Compacted;
}
