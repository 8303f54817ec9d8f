using Milena.Client;

namespace Milena.Streams;

/// <summary>The group has given a thread's tasks to other members. The thread restarts as a new member.</summary>
internal sealed class TasksTakenException(string message) : StreamsException(message);

/// <summary>
/// Keeps a thread from writing state after its tasks may have moved, because it would overwrite newer state.
/// </summary>
/// <remarks>
/// This can happen if the process was paused, or has lost the group coordinator but still reaches other brokers.
/// </remarks>
/// <param name="memberId">Returns the thread's member id.</param>
internal sealed class MembershipCheck(ApplicationSetup setup, Func<string?> memberId)
{
    /// <summary>
    /// How long a confirmed membership is trusted. The rest of the session timeout is a margin for writes that are in
    /// flight.
    /// </summary>
    private readonly TimeSpan _trustPeriod = setup.Options.Consumer.SessionTimeout * 3 / 4;

    private Moment _confirmedAt = Moment.Now(setup.Options.Time);

    /// <summary>Call it when the group has accepted a request from the thread.</summary>
    /// <param name="sentAt">When the accepted request was sent.</param>
    public void Confirm(Moment sentAt) => _confirmedAt = sentAt;

    /// <summary>
    /// Called before state is written. Asks the group only if the membership has not been confirmed recently.
    /// </summary>
    /// <exception cref="TasksTakenException">The thread is no longer a member.</exception>
    /// <exception cref="ClientException">The group does not respond.</exception>
    public async ValueTask EnsureMembershipAsync()
    {
        var now = Moment.Now(setup.Options.Time);
        if (now.GetElapsedSince(_confirmedAt, setup.Options.Time) > _trustPeriod)
        {
            await QueryMembershipAsync(CancellationToken.None);
        }
    }

    /// <summary>Asks the group whether the thread is a member.</summary>
    /// <inheritdoc cref="EnsureMembershipAsync" path="/exception"/>
    public async Task QueryMembershipAsync(CancellationToken cancellation)
    {
        var now = Moment.Now(setup.Options.Time);
        var group = await setup.Client.Admin.DescribeGroupAsync(setup.ApplicationId, cancellation: cancellation);
        if (!group.Members.Any(member => member.Id == memberId()))
        {
            throw new TasksTakenException(
                $"The group {setup.ApplicationId} has given the tasks of this instance to others, as it did not hear from it.");
        }

        _confirmedAt = now;
    }
}

/// <summary>
/// A reading of both the monotonic clock and the wall clock. Neither is enough alone: the monotonic clock stops while a
/// machine sleeps, and the wall clock can be set back.
/// </summary>
internal readonly record struct Moment(long Timestamp, DateTimeOffset Utc)
{
    public static Moment Now(TimeProvider time) => new(time.GetTimestamp(), time.GetUtcNow());

    /// <summary>Returns the larger of the elapsed times that the two clocks show.</summary>
    public TimeSpan GetElapsedSince(in Moment before, TimeProvider time)
    {
        var monotonic = time.GetElapsedTime(before.Timestamp, Timestamp);
        var wallClock = Utc - before.Utc;
        return monotonic > wallClock ? monotonic : wallClock;
    }
}
