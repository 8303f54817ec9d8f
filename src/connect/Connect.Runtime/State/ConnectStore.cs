using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// The shared state of a group of workers: configurations, offsets and statuses, each in a topic. Reads are served from
/// memory.
/// </summary>
/// <remarks>
/// The topics are created with the first connector. Until then the state is empty, and nothing is read.
/// A standalone worker has no topics: its offsets are in a file, and the rest is in memory alone.
/// </remarks>
internal sealed class ConnectStore(MilenaClient client, ConnectOptions options, ILogger logger)
    : ISourceOffsets, IAsyncDisposable
{
    private const int StatusPartitions = 5;

    private readonly ConfigReplay _configs = new();
    private readonly StatusReplay _statuses = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private readonly ChangeSignal _statusChanges = new();
    private readonly ChangeSignal _commits = new();
    private readonly OffsetFile? _offsetFile = options.OffsetFile is { } path ? OffsetFile.Open(path) : null;
    private Task<Topics>? _opening;

    public ImmutableSortedDictionary<string, ConnectorConfig> Connectors => _configs.Connectors;

    public StatusReplay Statuses => _statuses;

    /// <summary>Called when connectors, their tasks or their target states have changed.</summary>
    public event Action? ConfigsChanged;

    /// <inheritdoc cref="ConfigReplay.RestartRequested"/>
    public event Action<RestartRequest>? RestartRequested
    {
        add => _configs.RestartRequested += value;
        remove => _configs.RestartRequested -= value;
    }

    /// <inheritdoc cref="ConfigReplay.LogLevelRequested"/>
    public event Action<string, LogLevel>? LogLevelRequested
    {
        add => _configs.LogLevelRequested += value;
        remove => _configs.LogLevelRequested -= value;
    }

    /// <summary>
    /// Completes when this worker has applied the next configurations or statuses, whichever worker has written them.
    /// </summary>
    public Task NextStatusChange() => _statusChanges.Next();

    /// <summary>
    /// Completes when a task of this worker has committed, or this worker has applied offsets of any worker's sources.
    /// </summary>
    public Task NextCommit() => _commits.Next();

    public void NotifyCommitted() => _commits.Notify();

    /// <summary>Warns of lost configurations and offsets. Lost statuses do no harm: tasks write them again.</summary>
    public IEnumerable<ServiceWarning> ListWarnings()
    {
        if (_opening is not { IsCompletedSuccessfully: true } opened)
        {
            yield break;
        }

        if (opened.Result.Configs is CompactedTopic { HasLostRecords: true })
        {
            yield return DescribeLoss(options.ConfigTopic, "settings");
        }

        if (opened.Result.Offsets is OffsetTopic { HasLostRecords: true })
        {
            yield return DescribeLoss(options.OffsetTopic, "offsets");
        }
    }

    /// <summary>
    /// Creates the missing topics, and reads all of them. Retries for as long as the cluster does not respond.
    /// </summary>
    public Task OpenAsync(CancellationToken cancellation) => GetOrOpenTopicsAsync().WaitAsync(cancellation);

    /// <summary>Reads the topics if they exist.</summary>
    /// <returns>Whether they exist.</returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<bool> TryOpenAsync(CancellationToken cancellation)
    {
        if (_opening is null && _offsetFile is null)
        {
            try
            {
                await client.Admin.DescribeTopicAsync(options.ConfigTopic, cancellation: cancellation);
            }
            catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
            {
                return false;
            }
        }

        await OpenAsync(cancellation);
        return true;
    }

    /// <summary>Completes when this worker knows all that others have written before the call.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task CatchUpAsync(CancellationToken cancellation)
    {
        if (await TryOpenAsync(cancellation))
        {
            var topics = await GetOrOpenTopicsAsync();
            await Task.WhenAll(topics.Configs.CatchUpAsync(cancellation), topics.Statuses.CatchUpAsync(cancellation));
        }
    }

    /// <summary>Writes configurations: see the methods of <see cref="ConfigReplay"/>.</summary>
    /// <returns>The offset of the last record; -1 where it is not known.</returns>
    public async Task<long> WriteConfigsAsync(
        IReadOnlyList<KeyValuePair<string, byte[]?>> records, CancellationToken cancellation)
    {
        var topics = await GetOrOpenTopicsAsync();
        return await topics.Configs.WriteAsync(records, cancellation);
    }

    /// <summary>Writes statuses: see the methods of <see cref="StatusReplay"/>.</summary>
    public async Task WriteStatusesAsync(
        IReadOnlyList<KeyValuePair<string, byte[]?>> records, CancellationToken cancellation)
    {
        if (records.Count > 0)
        {
            var topics = await GetOrOpenTopicsAsync();
            await topics.Statuses.WriteAsync(records, cancellation);
        }
    }

    public async Task<IReadOnlyList<SourceOffset>> ListAsync(string connector, CancellationToken cancellation)
    {
        var topics = await GetOrOpenTopicsAsync();
        return await topics.Offsets.ListAsync(connector, cancellation);
    }

    public async ValueTask<IReadOnlyDictionary<string, object?>?> FindAsync(
        string connector, IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation)
    {
        var topics = await GetOrOpenTopicsAsync();
        return await topics.Offsets.FindAsync(connector, partition, cancellation);
    }

    public async Task WriteAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation)
    {
        var topics = await GetOrOpenTopicsAsync();
        await topics.Offsets.WriteAsync(connector, offsets, cancellation);
    }

    public async ValueTask<OffsetRecords> RecordsOfAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation)
    {
        var topics = await GetOrOpenTopicsAsync();
        return await topics.Offsets.RecordsOfAsync(connector, offsets, cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        if (_opening is { } opening)
        {
            await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (opening.IsCompletedSuccessfully)
            {
                var topics = await opening;
                await topics.DisposeAsync();
            }
        }

        if (_offsetFile is not null)
        {
            await _offsetFile.DisposeAsync();
        }

        _stopping.Dispose();
    }

    /// <summary>
    /// The first caller opens the topics for all callers. Its cancellation does not affect the others.
    /// </summary>
    /// <remarks>After a failure, the next caller tries again.</remarks>
    private Task<Topics> GetOrOpenTopicsAsync()
    {
        lock (_gate)
        {
            if (_opening is null or { IsFaulted: true })
            {
                _opening = Task.Run(OpenTopicsAsync);
            }

            return _opening;
        }
    }

    private async Task<Topics> OpenTopicsAsync()
    {
        if (_offsetFile is not null)
        {
            _configs.IsLive = true;
            return new Topics(
                new MemoryLog(_configs.Apply, NotifyConfigsChanged),
                _offsetFile,
                new MemoryLog(_statuses.Apply, _statusChanges.Notify));
        }

        var offsets = new OffsetTopic(client, options.OffsetTopic, logger, NotifyCommitted);
        var topics = new Topics(
            new CompactedTopic(
                client, options.ConfigTopic, partitions: 1, _configs.Apply, NotifyConfigsChanged, logger),
            offsets,
            new CompactedTopic(
                client, options.StatusTopic, StatusPartitions, _statuses.Apply, _statusChanges.Notify, logger));
        try
        {
            // Create the config topic last, because other workers check only whether this one exists.
            await Task.WhenAll(offsets.OpenAsync(_stopping.Token), topics.Statuses.OpenAsync(_stopping.Token));
            await topics.Configs.OpenAsync(_stopping.Token);
            await ConfigTopicSync.EnableAsync(client.Admin, options.ConfigTopic, logger, _stopping.Token);
            _configs.IsLive = true;
            return topics;
        }
        catch
        {
            await topics.DisposeAsync();
            throw;
        }
    }

    private static ServiceWarning DescribeLoss(string topic, string content) => new(
        $"lost records of {topic}",
        $"The topic {topic} has lost records that a running Connect worker has read, so workers may disagree about "
            + $"the {content} of connectors.",
        $"Note the connectors' {content}, restart the workers that ran during the loss, and repeat missing changes.");

    private void NotifyConfigsChanged()
    {
        ConfigsChanged?.Invoke();
        _statusChanges.Notify();
    }

    private sealed record Topics(IStateLog Configs, ISourceOffsets Offsets, IStateLog Statuses) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            await Configs.DisposeAsync();
            if (Offsets is OffsetTopic offsetTopic)
            {
                await offsetTopic.DisposeAsync();
            }

            await Statuses.DisposeAsync();
        }
    }
}
