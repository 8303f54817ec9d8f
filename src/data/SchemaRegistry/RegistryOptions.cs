using Milena.Client;
using Milena.SchemaRegistry.Mirroring;

namespace Milena.SchemaRegistry;

/// <summary>The options of a registry. Confluent's names for them are in parentheses.</summary>
public sealed record RegistryOptions
{
    public const string DefaultTopic = "_schemas";

    /// <summary>
    /// The topic that stores the schemas (<c>kafkastore.topic</c>). That of the encryption keys has <c>_keys</c>
    /// appended.
    /// </summary>
    public string Topic { get; init; } = DefaultTopic;

    /// <summary>
    /// How long a change may take, and how long a request waits while the registry starts
    /// (<c>kafkastore.timeout.ms</c>, there 500 ms).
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
    /// A record holds an id without its context. A reader that asks for the id without the subject then gets another
    /// schema.
    /// </remarks>
    public bool SearchesContexts { get; init; }

    /// <summary>
    /// The mirrors that copy schemas into this registry now. It asks their sources for what it lacks, and avoids their
    /// ids.
    /// </summary>
    public Func<IReadOnlyList<RegistryMirror>> Mirrors { get; init; } = () => [];

    /// <summary>
    /// The last four digits of new ids, in a cluster that has or had a mirror; otherwise null. The source's ids end
    /// with others.
    /// </summary>
    public Func<int?> IdentitySlot { get; init; } = () => null;

    /// <summary>
    /// The clock of timeouts and of the periodic check. Pauses before a retry follow the system's clock.
    /// </summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The settings that the topic is created with.</summary>
    internal IReadOnlyDictionary<string, string> TopicSettings { get; init; } = StateTopics.Compacted;
}
