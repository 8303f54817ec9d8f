using Microsoft.Extensions.Logging;

namespace Milena.Client.Hosting;

/// <summary>Runs the checks of a hosted consumer, logs what they find, and keeps it for the health check.</summary>
internal sealed partial class ConsumerRisks(
    ConsumerSetup consumer, IEnumerable<IConsumerCheck> checks, TimeProvider time, ILogger logger)
{
    /// <summary>How soon the health check notices that abandoned retries are handled or given up.</summary>
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(30);

    private readonly HashSet<string> _loggedWarnings = [];
    private volatile string[] _warnings = [];
    private volatile string? _pendingLoss;

    /// <summary>Risks in the settings. An application may intend them, so they do not degrade its health.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>Says which records are lost unless an operator acts; null if there are none.</summary>
    public string? PendingLoss => _pendingLoss;

    /// <summary>Runs each check once, and then follows a pending loss until it has ended.</summary>
    /// <param name="joined">Completes when the consumer has joined its group, so that the cluster is reachable.</param>
    public async Task WatchAsync(Task joined, CancellationToken stopping)
    {
        try
        {
            await joined.WaitAsync(stopping).ConfigureAwait(false);
            foreach (var check in checks)
            {
                var found = await TryRunCheckAsync(check, stopping).ConfigureAwait(false);
                _warnings = [.. _warnings, .. found ?? []];
            }

            await UpdatePendingLossAsync(stopping).ConfigureAwait(false);
            while (_pendingLoss is not null)
            {
                await Task.Delay(RecheckInterval, time, stopping).ConfigureAwait(false);
                await UpdatePendingLossAsync(stopping).ConfigureAwait(false);
            }
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // The consumer's stop has cut a request off.
        }
    }

    private async Task UpdatePendingLossAsync(CancellationToken stopping)
    {
        if (await TryRunCheckAsync(new AbandonedRetriesCheck(), stopping).ConfigureAwait(false) is { } found)
        {
            _pendingLoss = found.FirstOrDefault();
        }
    }

    /// <returns>Null if the check has failed before it found anything.</returns>
    private async Task<List<string>?> TryRunCheckAsync(IConsumerCheck check, CancellationToken stopping)
    {
        List<string> found = [];
        try
        {
            await foreach (var warning in check.FindWarningsAsync(consumer, stopping).ConfigureAwait(false))
            {
                found.Add(warning);
                if (_loggedWarnings.Add(warning))
                {
                    AtRisk(logger, consumer.Group, warning);
                }
            }
        }
        catch (ClientException e) when (!stopping.IsCancellationRequested)
        {
            NotChecked(logger, consumer.Group, e.Message);
            return found.Count > 0 ? found : null;
        }

        return found;
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Group {Group}: {Warning}")]
    private static partial void AtRisk(ILogger logger, string group, string warning);

    [LoggerMessage(Level = LogLevel.Information, Message = "Group {Group}: a check of its topics is skipped: {Reason}")]
    private static partial void NotChecked(ILogger logger, string group, string reason);
}
