namespace Milena.Client.Akka;

/// <summary>The settings of a source. Each running stream has its own consumer.</summary>
/// <param name="Client">Not disposed by the stream.</param>
/// <param name="Group">Null reads all partitions of the topics, and nothing can be committed.</param>
public sealed record ConsumerSettings<TKey, TValue>(MilenaClient Client, string? Group)
{
    /// <summary>
    /// <see cref="ConsumerOptions.AutoCommitInterval"/> has no effect: the stream commits explicitly, or stores its offsets itself.
    /// </summary>
    public ConsumerOptions Options { get; init; } = new();

    /// <summary>Null for the format of <see cref="Serdes"/>.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>As <see cref="Keys"/>.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>
    /// How long a committable source that has ended stays in its group while records that it gave are not committed yet. A source that
    /// failed leaves at once.
    /// </summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a revocation waits for the stream to process the partition's records in flight. The next reader gets the unprocessed ones again.
    /// </summary>
    public TimeSpan RevokeTimeout { get; init; } = TimeSpan.FromMilliseconds(500);
}
