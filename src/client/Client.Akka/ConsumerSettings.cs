using Akka.Actor;
using Akka.Configuration;

namespace Milena.Client.Akka;

/// <summary>The settings of a source. Each running stream has its own consumer.</summary>
/// <param name="Client">Not disposed by the stream.</param>
/// <param name="Group">Null reads all partitions of the topics, and nothing can be committed.</param>
public sealed record ConsumerSettings<TKey, TValue>(MilenaClient Client, string? Group)
{
    /// <summary>
    /// <see cref="ConsumerOptions.AutoCommitInterval"/> has no effect: the stream commits explicitly, or stores its
    /// offsets itself.
    /// </summary>
    public ConsumerOptions Options { get; init; } = new();

    /// <summary>The key serde. Null uses the default from <see cref="Serdes"/>.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>The value serde. Null uses the default from <see cref="Serdes"/>.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>
    /// How long a committable source stays in its group after it has ended, so that the records it has emitted can
    /// still be committed. A source that failed leaves the group immediately. The default is 30 s, and
    /// <see cref="ConsumerOptions.MaxPollInterval"/> during <c>DrainAndShutdownAsync</c>.
    /// </summary>
    public TimeSpan StopTimeout
    {
        get => ExplicitStopTimeout ?? TimeSpan.FromSeconds(30);
        init => ExplicitStopTimeout = value;
    }

    /// <summary>
    /// How long a revocation waits for the stream to process the partition's records in flight. The next reader gets
    /// the unprocessed ones again.
    /// </summary>
    /// <remarks>
    /// The default is 0.5 s. Unless it is set, a stream that drains or commits the offset of each record gets half of
    /// <see cref="ConsumerOptions.MaxPollInterval"/> in addition, as long as it shows that it works on those records.
    /// </remarks>
    public TimeSpan RevokeTimeout
    {
        get => ExplicitRevokeTimeout ?? TimeSpan.FromMilliseconds(500);
        init => ExplicitRevokeTimeout = value;
    }

    /// <summary>Whether the stream ends in a transactional sink, which every record must reach.</summary>
    internal bool IsTransactional { get; init; }

    internal TimeSpan? ExplicitRevokeTimeout { get; private init; }

    internal TimeSpan? ExplicitStopTimeout { get; private init; }

    /// <summary>
    /// Reads <c>stop-timeout</c>, <c>wait-close-partition</c> and the consumer's settings in <c>kafka-clients</c>, such
    /// as <c>group.id</c>, from <c>milena.consumer</c>, and uses the actor system's client.
    /// </summary>
    /// <param name="system">The actor system with the configuration.</param>
    /// <param name="path">A section whose settings override those of the default section; null for none.</param>
    /// <exception cref="ConfigurationException">
    /// That section does not exist, a key is unknown, or a value is wrong.
    /// </exception>
    /// <exception cref="InvalidOperationException">The actor system has no client.</exception>
    public static ConsumerSettings<TKey, TValue> Create(ActorSystem system, string? path = null)
    {
        var defaults = new ConsumerSettings<TKey, TValue>(system.GetMilenaClient(), Group: null);
        return HoconSection.Read(system, HoconSection.Consumer, path, section => defaults with
        {
            Group = section.ReadKafkaSetting("group.id"),
            Options = section.Apply(KafkaSettings.ConsumerSetters, defaults.Options),
            ExplicitStopTimeout = section.FindDuration("stop-timeout"),
            ExplicitRevokeTimeout = section.FindDuration("wait-close-partition"),
        });
    }
}
