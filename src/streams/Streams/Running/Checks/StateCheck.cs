using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Checks for one run of a thread that the application's state and offsets belong together.</summary>
internal sealed partial class StateCheck(ApplicationSetup setup, InternalTopics topics)
{
    private readonly List<string> _internalTopics = [.. setup.ChangelogTopics, .. setup.RepartitionTopics];

    /// <summary>The newest fork of an internal topic, or 0. Null unless the state has been checked.</summary>
    public long? CheckedForkId { get; private set; }

    /// <summary>Call it when the group has forgotten the thread: its address may lead to another cluster now.</summary>
    public void Invalidate() => CheckedForkId = null;

    /// <exception cref="StreamsException">They do not belong together.</exception>
    /// <exception cref="ClientException">The cluster does not respond, or the state is still being copied.</exception>
    public async Task EnsureCheckedAsync(CancellationToken cancellation)
    {
        if (CheckedForkId is not null || !setup.Options.ChecksState || !setup.ChangelogTopics.Any())
        {
            return;
        }

        await ThrowIfBeingCopiedAsync(cancellation);
        var admin = setup.Client.Admin;
        var offsets = await admin.ListGroupOffsetsAsync(setup.ApplicationId, cancellation);
        while (true)
        {
            var allTopics = _internalTopics.Concat(topics.SourceTopics);
            var logs = await ApplicationLogs.ReadAsync(setup, allTopics, cancellation);
            if (await FindProblemAsync(logs, offsets, cancellation) is not { } problem)
            {
                var forkIds = _internalTopics.Select(topic => logs.Histories.GetValueOrDefault(topic)?.Version.ForkId);
                CheckedForkId = forkIds.Max() ?? 0;
                return;
            }

            // Another instance may have passed the check and advanced meanwhile.
            await WaitForPendingOffsetsAsync(logs, cancellation);
            var latest = await admin.ListGroupOffsetsAsync(setup.ApplicationId, cancellation);
            if (latest.ToHashSet().SetEquals(offsets))
            {
                throw problem;
            }

            offsets = latest;
        }
    }

    /// <summary>A transaction's state can be visible before its offsets. A consumer waits for them.</summary>
    private async Task WaitForPendingOffsetsAsync(ApplicationLogs logs, CancellationToken cancellation)
    {
        await using var consumer =
            setup.Client.CreateConsumer<byte[], byte[]>(setup.ApplicationId, setup.ChangelogConsumerOptions);
        await consumer.CommittedAsync(logs.GetPartitions(topics.SourceTopics), cancellation);
    }

    private async Task ThrowIfBeingCopiedAsync(CancellationToken cancellation)
    {
        var roles = await setup.Client.Admin.DescribeStandbyAsync(_internalTopics, brokerId: null, cancellation);
        foreach (var (topic, standby) in roles)
        {
            if (standby.Role is SiteRole.Restoring or SiteRole.Mirrored)
            {
                throw new ClientException(ErrorCode.OffsetNotAvailable, standby.Explain(topic)!);
            }
        }
    }

    private async Task<StreamsException?> FindProblemAsync(
        ApplicationLogs logs,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation)
    {
        if (offsets.Count == 0)
        {
            return await CheckFirstStartAsync(new MissingOffsetsCheck(setup, logs), cancellation);
        }

        // A reset leaves the offsets of former inputs behind, with their outdated marks.
        var current = offsets.Where(offset => setup.IsTaskSource(offset.Key.Topic)).ToDictionary();
        var check = new CommittedStateCheck(setup, logs, current);
        if (check.FindLostState() is { } loss)
        {
            return StateAdvice.CreateError(setup, loss);
        }

        if (check.IsAccepted || await check.FindUnevenCopyAsync(cancellation) is not { } problem)
        {
            return null;
        }

        if (setup.Options.ExactlyOnce)
        {
            return StateAdvice.CreateError(setup, problem);
        }

        ContinuesAnyway(setup.Logger, setup.ApplicationId, problem, StateAdvice.DescribeRebuild(setup));
        return null;
    }

    private async Task<StreamsException?> CheckFirstStartAsync(
        MissingOffsetsCheck check, CancellationToken cancellation)
    {
        var problem = await check.FindProblemAsync(cancellation);
        if (problem is null && !setup.Options.ExactlyOnce)
        {
            await check.CommitStartAsync(cancellation);
        }

        return problem;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} continues, although {Problem}. For exact results: {Advice}")]
    private static partial void ContinuesAnyway(ILogger logger, string application, string problem, string advice);
}
