using System.Buffers;
using System.Text.Unicode;
using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// The events topic and the compacted state topic. Creates them if they are missing, and validates their settings.
/// </summary>
internal sealed class Topics(MilenaClient client, PersistenceOptions options, bool createsTopics)
{
    /// <summary>
    /// Leaves room in a key for the longest prefix in <see cref="State"/>, which is <c>snapshots/</c>.
    /// </summary>
    private const int MaxIdBytes = KeyIndexes.MaxKeyBytes - 10;

    private static readonly Dictionary<string, string> EventTopicSettings = new()
    {
        [KeyIndexes.Setting] = "true",
        ["cleanup.policy"] = "delete",
        ["retention.ms"] = "-1",
        ["retention.bytes"] = "-1",
    };

    private static readonly Dictionary<string, string> StateTopicSettings = new()
    {
        [KeyIndexes.Setting] = "true",
        ["cleanup.policy"] = "compact",
    };

    private readonly Lock _lock = new();
    private Task<int>? _opening;
    private volatile bool _wasMirrored;

    public MilenaClient Client => client;

    /// <summary>Once the topics are open, its calls fail if one of their logs has changed.</summary>
    public KeyClient Keys { get; private set; } = client.Keys;

    /// <summary>The history of <see cref="Events"/> when the topics were opened.</summary>
    public LogHistory EventLog { get; private set; } = new(Guid.Empty, Guid.Empty, TopicForks.None);

    /// <summary>The history of <see cref="State"/> when the topics were opened.</summary>
    public LogHistory StateLog { get; private set; } = new(Guid.Empty, Guid.Empty, TopicForks.None);

    /// <summary>Whether a restore or a forced cutover may have cut the partitions at different times.</summary>
    public bool HasForked => !EventLog.Forks.All.IsEmpty || !StateLog.Forks.All.IsEmpty;

    /// <summary>Whether a log has changed since it was opened. A mirrored log can fork unnoticed.</summary>
    public bool MayBeOutdated => Keys.Pins.IsOutdated || _wasMirrored;

    public string Events { get; } = options.Topic;

    public string State { get; } = $"{options.Topic}-state";

    /// <summary>Must complete before the topics are used. After a failure, the next call tries again.</summary>
    /// <returns>The number of partitions of <see cref="Events"/>.</returns>
    /// <exception cref="ClientException">
    /// A topic cannot be created, is being restored, or has a setting with which it would lose data.
    /// </exception>
    public async ValueTask<int> OpenAsync(CancellationToken cancellation)
    {
        Task<int> opening;
        lock (_lock)
        {
            if (_opening is null or { IsCompleted: true, IsCompletedSuccessfully: false })
            {
                // Other callers share this task, so the first caller's token must not end it.
                _opening = OpenBothAsync(CancellationToken.None);
            }

            opening = _opening;
        }

        return await opening.WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Must complete before the keys of a persistence id are used.</summary>
    /// <exception cref="ArgumentException">The id is too long, or cannot be encoded in UTF-8 without loss.</exception>
    public ValueTask<int> OpenAsync(string persistenceId, CancellationToken cancellation) =>
        Utf8.FromUtf16(persistenceId, stackalloc byte[MaxIdBytes], out _, out _, replaceInvalidSequences: false) switch
        {
            OperationStatus.Done => OpenAsync(cancellation),
            OperationStatus.DestinationTooSmall =>
                throw new ArgumentException(
                    $"A persistence id has at most {MaxIdBytes} bytes in UTF-8.", nameof(persistenceId)),
            _ => throw new ArgumentException(
                "The persistence id has half of a surrogate pair, which UTF-8 cannot hold.", nameof(persistenceId)),
        };

    /// <summary>An empty read, which fails if the client cannot find the topic or its log has changed.</summary>
    public Task ProbeAsync(string topic, CancellationToken cancellation) =>
        Keys.ReadPageAsync<string, byte[]>(topic, topic, maxRecords: 0, cancellation: cancellation);

    private async Task<int> OpenBothAsync(CancellationToken cancellation)
    {
        var partitionCounts = await Task.WhenAll(
            EnsureTopicAsync(Events, EventTopicSettings, cancellation),
            EnsureTopicAsync(State, StateTopicSettings, cancellation)).ConfigureAwait(false);

        // Read the roles before the histories, so that a cutover in between is not missed.
        var roles = await client.Admin.DescribeStandbyAsync([Events, State], brokerId: null, cancellation)
            .ConfigureAwait(false);
        EventLog = await ReadHistoryAsync(Events).ConfigureAwait(false);
        StateLog = await ReadHistoryAsync(State).ConfigureAwait(false);
        Keys = Keys.Pin(Events, EventLog.Version).Pin(State, StateLog.Version);
        _wasMirrored = roles.Values.Any(standby => standby.Role == SiteRole.Mirrored);
        return partitionCounts[0];

        Task<LogHistory> ReadHistoryAsync(string topic) =>
            StateTopics.RetryWhileTopicUnknownAsync(() => Keys.ReadHistoryAsync(topic, cancellation), cancellation);
    }

    private async Task<int> EnsureTopicAsync(
        string topic, Dictionary<string, string> required, CancellationToken cancellation)
    {
        var setup = new TopicSetup(client.Admin, options, topic, required);
        if (createsTopics)
        {
            await setup.CreateOrAdoptTopicAsync(cancellation).ConfigureAwait(false);
        }

        return await StateTopics.RetryWhileTopicUnknownAsync(ValidateTopicAsync, cancellation).ConfigureAwait(false);

        async Task<int> ValidateTopicAsync()
        {
            await setup.RequireSettingsAsync(cancellation).ConfigureAwait(false);

            // The probe fails until the broker that the client queries has learned of a new topic.
            await ProbeAsync(topic, cancellation).ConfigureAwait(false);
            return (await client.Admin.DescribeTopicAsync(topic, cancellation: cancellation).ConfigureAwait(false))
                .Partitions.Count;
        }
    }
}
