using Microsoft.Extensions.Logging;
using Milena.Host.Services;
using Milena.Platform;
using Milena.Security.Rules;

namespace Milena.Host.Ldap;

/// <summary>
/// Caches the LDAP groups of all users, and refreshes them periodically. Authorization never waits for LDAP.
/// </summary>
internal sealed partial class LdapGroups(LdapSettings settings, TimeProvider time, ILogger log)
    : IUserGroups, INodeService
{
    /// <summary>How long startup waits for the first attempt to load the groups.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long old groups decide whom their deny rules apply to. After that, those rules apply to all users, because
    /// a node that is cut off from the directory does not see new members.
    /// </summary>
    private static readonly TimeSpan MaxDenialAge = TimeSpan.FromDays(1);

    private readonly TaskCompletionSource _firstAttempt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationTokenSource? _stopping;
    private Task _refreshLoop = Task.CompletedTask;
    private volatile Reading _lastReading = new(ByUser: null, FailingSince: null);
    private string? _lastLoggedState;

    /// <summary>The cached groups of each user, and the state of their refresh.</summary>
    /// <param name="ByUser">Null while the groups are not known.</param>
    /// <param name="FailingSince">The timestamp of the first failure since the groups were read; null for none.</param>
    private sealed record Reading(LdapMemberships? ByUser, long? FailingSince)
    {
        /// <summary>Why the last attempt has failed; null if it has not.</summary>
        public string? Failure { get; init; }
    }

    public string Name => "ldap-groups";

    public bool IsOutdated => HasFailedFor(_lastReading, settings.RetryTimeout);

    public IReadOnlyList<string>? Of(string user) => FindValidGroups()?.GetGroups(user);

    /// <inheritdoc cref="Security.SecurityGaps.LdapProblem"/>
    public string? FindProblem() =>
        _lastReading.Failure is { } reason ? $"{reason.TrimEnd('.')}. {DescribeEffectOfFailure()}." : null;

    /// <summary>Succeeds even if LDAP is unavailable, because brokers and super users do not depend on it.</summary>
    public async Task StartAsync(CancellationToken stopping)
    {
        var source = new CancellationTokenSource();
        _stopping = source;
        var token = source.Token;
        _refreshLoop = SupervisedLoop.Restarts((error, _) => RecordFailure(error.Message))
            .Start(() => RunRefreshLoopAsync(token), token);
        await _firstAttempt.Task.WaitAsync(StartTimeout, time, stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async Task StopAsync()
    {
        using var stopping = Interlocked.Exchange(ref _stopping, null);
        if (stopping is not null)
        {
            await stopping.CancelAsync();
        }

        await _refreshLoop;
    }

    /// <returns>Whether the groups are known.</returns>
    internal async Task<bool> ReadAsync(CancellationToken cancellation)
    {
        try
        {
            var entries = await LdapSession.RunAsync(
                settings, session => session.Search(settings.Groups ?? settings.Users), cancellation);
            var byUser = settings.Groups is { } search
                ? LdapMemberships.FromGroups(entries, search)
                : LdapMemberships.FromUsers(entries, settings.Users);
            if (byUser.UserCount == 0)
            {
                // Treat an empty result as a failure: LDAP also returns nothing if the node has lost its read
                // permission. Accepting the result would disable every ACL that denies a group.
                _lastReading = new Reading(ByUser: null, FailingSince: null);
                RecordFailure($"the search finds {entries.Count} entries, and no member of a group in them");
                return false;
            }

            _lastReading = new Reading(byUser, FailingSince: null);
            LogStateChange(state: "", () => AreRead(log, byUser.UserCount));
            return true;
        }
        catch (IOException e)
        {
            RecordFailure(e.Message);
            return false;
        }
    }

    /// <returns>Null if the groups are unknown, or if refreshing them has failed for too long.</returns>
    private LdapMemberships? FindValidGroups()
    {
        var reading = _lastReading;
        var hasExpired = HasFailedFor(reading, MaxDenialAge) && HasFailedFor(reading, settings.RetryTimeout);
        return hasExpired ? null : reading.ByUser;
    }

    private bool HasFailedFor(Reading reading, TimeSpan duration) =>
        reading.FailingSince is { } since && time.GetElapsedTime(since) >= duration;

    private async Task RunRefreshLoopAsync(CancellationToken stopping)
    {
        while (true)
        {
            var isRead = await ReadAsync(stopping);
            _firstAttempt.TrySetResult();
            var delay = settings.RefreshInterval;
            if (!isRead && RetryInterval < delay)
            {
                delay = RetryInterval;
            }

            await Task.Delay(delay, time, stopping);
        }
    }

    private void RecordFailure(string reason)
    {
        _lastReading = _lastReading with
        {
            FailingSince = _lastReading.FailingSince ?? time.GetTimestamp(),
            Failure = reason,
        };
        var effect = DescribeEffectOfFailure();
        LogStateChange(effect + reason, () => AreNotRead(log, reason, effect));
    }

    private string DescribeEffectOfFailure()
    {
        if (FindValidGroups() is null)
        {
            return "No group of it gives a permission, and ACLs that deny a group hold for all users";
        }

        return IsOutdated
            ? "No group of it gives a permission, and ACLs that deny a group hold for its last known members"
            : "The groups from before count until ldap.retry.timeout.ms is over";
    }

    /// <summary>Writes a log entry only if the state differs from the one that was logged last.</summary>
    private void LogStateChange(string state, Action write)
    {
        if (_lastLoggedState != state)
        {
            _lastLoggedState = state;
            write();
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "The directory has groups for {Users} users")]
    private static partial void AreRead(ILogger log, int users);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The groups of the directory cannot be read: {Reason}. {Effect}")]
    private static partial void AreNotRead(ILogger log, string reason, string effect);
}
