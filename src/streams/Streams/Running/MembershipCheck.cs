using Milena.Client;

namespace Milena.Streams;

/// <summary>The group has given a thread's tasks to others. It begins anew, as a new member.</summary>
internal sealed class TasksTakenException(string message) : StreamsException(message);

/// <summary>Keeps a thread from writing state when others may have its tasks: it would take the place of newer state.</summary>
/// <remarks>That happens where the process has stood still, or has lost the group's coordinator and still reaches other brokers.</remarks>
/// <param name="memberId">What the group calls the thread.</param>
internal sealed class MembershipCheck(ApplicationSetup setup, Func<string?> memberId)
{
    /// <summary>A member that was one this long ago still is: the rest of its session is for what is written on the strength of it.</summary>
    private readonly TimeSpan _trust = setup.Options.Consumer.SessionTimeout * 3 / 4;

    private Moment _confirmed = Moment.Now(setup.Options.Time);

    /// <summary>The group has accepted something from the thread.</summary>
    /// <param name="sent">When that was sent.</param>
    public void Confirm(Moment sent) => _confirmed = sent;

    /// <summary>Called before state is written. Asks the group only when nothing has told for long that the thread is a member.</summary>
    /// <exception cref="TasksTakenException">It is none any more.</exception>
    /// <exception cref="ClientException">The group does not answer.</exception>
    public async ValueTask EnsureAsync()
    {
        var now = Moment.Now(setup.Options.Time);
        if (now.Since(_confirmed, setup.Options.Time) > _trust)
        {
            await AskAsync(CancellationToken.None);
        }
    }

    /// <summary>Asks the group whether the thread is a member.</summary>
    /// <inheritdoc cref="EnsureAsync" path="/exception"/>
    public async Task AskAsync(CancellationToken cancellation)
    {
        var now = Moment.Now(setup.Options.Time);
        var group = await setup.Client.Admin.DescribeGroupAsync(setup.ApplicationId, cancellation: cancellation);
        if (!group.Members.Any(member => member.Id == memberId()))
        {
            throw new TasksTakenException($"The group {setup.ApplicationId} has given the tasks of this instance to others, as it did not hear from it.");
        }

        _confirmed = now;
    }
}

/// <summary>A time by both clocks: one stops while a machine sleeps, the other may be set.</summary>
internal readonly record struct Moment(long Timestamp, DateTimeOffset Utc)
{
    public static Moment Now(TimeProvider time) => new(time.GetTimestamp(), time.GetUtcNow());

    /// <summary>By the clock that says more.</summary>
    public TimeSpan Since(in Moment before, TimeProvider time)
    {
        var (elapsed, passed) = (time.GetElapsedTime(before.Timestamp, Timestamp), Utc - before.Utc);
        return elapsed > passed ? elapsed : passed;
    }
}
