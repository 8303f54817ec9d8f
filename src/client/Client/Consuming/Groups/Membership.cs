using Milena.Model;

namespace Milena.Client;

/// <summary>A consumer's group membership, and the join that is in progress.</summary>
/// <remarks>
/// It is modified only by the consumer's housekeeping (<see cref="ConsumerCore.StepAsync"/>). Commits read it from any
/// thread.
/// </remarks>
/// <param name="coordinator">Null for a consumer without a group.</param>
/// <param name="changed">Called when the member's state has changed, so that the housekeeping must run.</param>
internal sealed class Membership(
    ClusterLink cluster, CoordinatorConnection? coordinator, ConsumerOptions options, PollTracker polls, Action changed)
{
    private volatile Task<IReadOnlyCollection<TopicPartition>?>? _join;
    private IReadOnlyCollection<string> _joinedTopics = [];

    public string? Group => coordinator?.Group;

    /// <summary>Null without a group or without a subscription.</summary>
    public IGroupMember? Member { get; private set; }

    /// <summary>Whether a join has started whose result has not been taken yet.</summary>
    public bool IsJoining => _join is not null;

    /// <summary>
    /// This consumer's identity in its group. A removed member reports the generation <see cref="int.MaxValue"/>, so
    /// that the group rejects its transactional commits.
    /// </summary>
    /// <remarks>
    /// With generation -1, the group would accept the transaction's offsets unchecked, even for partitions that other
    /// members now read.
    /// </remarks>
    public ConsumerGroupMetadata? Metadata
    {
        get
        {
            if (Group is null)
            {
                return null;
            }

            var member = Member;
            var identity = member?.Place ?? MemberGeneration.None;
            var wasRemoved = member is not null && identity.Generation < 0;
            var generation = wasRemoved ? int.MaxValue : identity.Generation;
            return new ConsumerGroupMetadata(Group, generation, identity.MemberId, options.InstanceId);
        }
    }

    /// <summary>
    /// The member in whose name offsets are committed. A consumer that assigns its partitions itself has none.
    /// </summary>
    /// <exception cref="CommitFailedException">
    /// The member was removed from the group. An empty group would still accept its offsets, although later members may
    /// have committed higher ones.
    /// </exception>
    public MemberGeneration GetGenerationForCommit() => Member?.Place switch
    {
        null => MemberGeneration.None,
        { Generation: >= 0 } generation => generation,
        _ => throw new CommitFailedException(
            ErrorCode.UnknownMemberId,
            $"Offsets of the group '{Group}' are not committed, because this consumer has lost its place in it."),
    };

    /// <summary>Creates the member, if the consumer has a group and no member yet.</summary>
    public void EnsureMember()
    {
        if (coordinator is null || Member is not null)
        {
            return;
        }

        Member = options.GroupProtocol switch
        {
            GroupProtocol.Consumer => new ConsumerGroupMember(cluster, coordinator, options, polls, changed),
            _ => new GroupMember(cluster, coordinator, options, polls, changed),
        };
    }

    public bool MustJoin(IReadOnlyCollection<string> topics)
    {
        if (IsJoining)
        {
            return false;
        }

        return Member!.MustJoin || !_joinedTopics.SequenceEqual(topics);
    }

    /// <inheritdoc cref="IGroupMember.JoinAsync" path="/param"/>
    /// <returns>Completes when <see cref="TakeCompletedJoin"/> has the result.</returns>
    public Task StartJoin(IReadOnlyCollection<string> topics, IReadOnlyCollection<TopicPartition> owned)
    {
        _joinedTopics = topics;
        // Set _join before the request is sent. The join may immediately cause a commit on another thread to be
        // rejected, and that commit must see that a join is in progress.
        var started = new TaskCompletionSource<Task<IReadOnlyCollection<TopicPartition>?>>();
        var join = started.Task.Unwrap();
        _join = join;
        started.SetResult(Member!.JoinAsync(topics, owned));
        return join;
    }

    /// <returns>The completed task of <see cref="IGroupMember.JoinAsync"/>, once. Null if no join has ended.</returns>
    public Task<IReadOnlyCollection<TopicPartition>?>? TakeCompletedJoin()
    {
        if (_join is not { IsCompleted: true } ended)
        {
            return null;
        }

        _join = null;
        return ended;
    }

    /// <summary>
    /// Waits for the current join, if any. That join may have started while a rejected commit was in flight.
    /// </summary>
    public async Task AwaitJoinAsync(CancellationToken cancellation)
    {
        if (_join is Task join)
        {
            // A failed join is thrown to the reader, not here.
            await join.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        cancellation.ThrowIfCancellationRequested();
    }

    /// <summary>
    /// Limits how long commits wait for a join in progress. Call it before the final commit, so that enough time
    /// remains to leave the group.
    /// </summary>
    public void LimitJoinWait() => _join = _join?.WaitAsync(cluster.Options.RequestTimeout / 2, options.GivenUp);

    /// <summary>Forgets the member and its join. The caller then makes the member leave.</summary>
    public void ClearMember()
    {
        Member = null;
        _join = null;
        _joinedTopics = [];
    }
}
