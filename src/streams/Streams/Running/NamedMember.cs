using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// A thread's static membership in its group. With <see cref="StreamsOptions.ReleasesMembership"/>, the member is
/// removed when the thread ends, and before it starts again.
/// </summary>
/// <remarks>
/// Without the removal, a rebalance waits until a dead member's session expires. Each new coordinator restarts that
/// timer, so the wait never ends while nodes are killed in turn. Rejoining under the same name is not enough, because
/// that causes no rebalance: tasks that the old member was about to hand over would stay unassigned.
/// </remarks>
/// <param name="thread">The zero-based index of the thread.</param>
internal sealed partial class NamedMember(ApplicationSetup setup, int thread)
{
    /// <summary>A short timeout for leaving, because no coordinator responds if all nodes stop at once.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The thread's group instance id; null if the instance has no id.</summary>
    public string? GroupInstanceId { get; } = CreateGroupInstanceId(setup.Options.InstanceId, thread);

    /// <summary>Called before the thread joins.</summary>
    /// <exception cref="ClientException">The group does not respond.</exception>
    public async Task RemoveAsync(CancellationToken cancellation, bool isForGood = false)
    {
        var shouldRemove = isForGood || setup.Options.ReleasesMembership;
        if (GroupInstanceId is null || !shouldRemove)
        {
            return;
        }

        var removed = await setup.Client.Admin.RemoveMembersAsync(
            setup.ApplicationId, [GroupInstanceId], "Its thread has ended.", cancellation);
        if (removed.Errors.Values.FirstOrDefault(error => !IsAlreadyRemoved(error.Code)) is { } failure)
        {
            throw failure;
        }
    }

    /// <summary>
    /// Called after the thread's consumer is closed, because a static member does not leave by itself.
    /// </summary>
    /// <param name="isForGood">
    /// True if the thread will not start again. The member is then removed regardless of the options.
    /// </param>
    public async Task LeaveAsync(bool isForGood = false)
    {
        using var timeout = new CancellationTokenSource(CloseTimeout);
        try
        {
            await RemoveAsync(timeout.Token, isForGood);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException or ObjectDisposedException)
        {
            Stays(setup.Logger, GroupInstanceId!, setup.ApplicationId, e.Message);
        }
    }

    private static string? CreateGroupInstanceId(string? instanceId, int thread)
    {
        if (thread == 0 || instanceId is null)
        {
            return instanceId;
        }

        return $"{instanceId}-{thread + 1}";
    }

    private static bool IsAlreadyRemoved(ErrorCode code) =>
        code is ErrorCode.UnknownMemberId or ErrorCode.GroupIdNotFound;

    [LoggerMessage(
        Level = LogLevel.Debug,
        Message = "{Member} stays in the group {Group} until it comes back or its session ends: {Reason}")]
    private static partial void Stays(ILogger logger, string member, string group, string reason);
}
