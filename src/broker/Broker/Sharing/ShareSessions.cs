using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Network;

namespace Milena.Broker.Sharing;

/// <summary>
/// The partitions that one share consumer fetches from this broker. Its requests list only changes to this set.
/// </summary>
/// <remarks>Belongs to <see cref="ShareSessions"/>, whose lock is held around every change.</remarks>
internal sealed class ShareSession(string group, string member, ClientConnection connection)
{
    private readonly HashSet<SharePartitionId> _partitions = [];
    private int _rotationCount;

    public string Group => group;

    public string Member => member;

    public ClientConnection Connection => connection;

    /// <summary>The epoch that the next request must carry.</summary>
    public int NextEpoch { get; private set; } = 1;

    public IReadOnlyCollection<SharePartitionId> Partitions => _partitions;

    /// <summary>Advances the epoch. It wraps to 1, because 0 asks for a new session.</summary>
    public void Advance() => NextEpoch = NextEpoch == int.MaxValue ? 1 : NextEpoch + 1;

    public void Update(IEnumerable<SharePartitionId> named, IEnumerable<SharePartitionId> forgotten)
    {
        _partitions.UnionWith(named);
        _partitions.ExceptWith(forgotten);
    }

    /// <summary>
    /// Returns the partitions, rotated by one on each call, so that a busy one cannot starve the others.
    /// </summary>
    public IReadOnlyList<SharePartitionId> RotatePartitions()
    {
        if (_partitions.Count == 0)
        {
            return [];
        }

        // The mask keeps the index from becoming negative when the counter overflows.
        var first = (_rotationCount & int.MaxValue) % _partitions.Count;
        _rotationCount++;
        return [.. _partitions.Skip(first), .. _partitions.Take(first)];
    }
}

/// <summary>
/// The share sessions of this broker (KIP-932). A consumer's acquired records are released when its session or its
/// connection ends.
/// </summary>
public sealed class ShareSessions(SharedPartitions partitions, int maxSessions)
{
    private const int FirstEpoch = 0;
    private const int LastEpoch = -1;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Group, string Member), ShareSession> _sessions = [];

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _sessions.Count;
            }
        }
    }

    /// <summary>Finds the session of a request, or begins one.</summary>
    /// <param name="mayBegin">False for ShareAcknowledge, which requires an existing session.</param>
    /// <param name="isLast">
    /// Whether the request closes the session. The caller must call <see cref="End"/> after applying its
    /// acknowledgements.
    /// </param>
    internal ErrorCode ContinueOrBeginSession(
        string group,
        string member,
        int epoch,
        bool mayBegin,
        ClientConnection connection,
        IEnumerable<SharePartitionId> named,
        IEnumerable<SharePartitionId> forgotten,
        out ShareSession? session,
        out bool isLast)
    {
        isLast = epoch == LastEpoch;
        ShareSession? previousSession = null;
        lock (_gate)
        {
            var isKnown = _sessions.TryGetValue((group, member), out session);
            if (epoch == FirstEpoch)
            {
                if (!mayBegin)
                {
                    return ErrorCode.InvalidShareSessionEpoch;
                }

                if (!isKnown && _sessions.Count >= maxSessions)
                {
                    return ErrorCode.ShareSessionLimitReached;
                }

                previousSession = session;
                session = new ShareSession(group, member, connection);
                _sessions[(group, member)] = session;
            }
            else if (!isKnown)
            {
                return ErrorCode.ShareSessionNotFound;
            }
            else if (!isLast)
            {
                if (epoch != session!.NextEpoch)
                {
                    return ErrorCode.InvalidShareSessionEpoch;
                }

                session.Advance();
            }

            session!.Update(named, forgotten);
        }

        if (epoch == FirstEpoch && !ReferenceEquals(previousSession?.Connection, connection))
        {
            var newSession = session;
            connection.Closed.Register(() => End(newSession));
        }

        return ErrorCode.None;
    }

    /// <summary>Ends a session, and releases the consumer's unacknowledged records to other members.</summary>
    internal void End(ShareSession session)
    {
        lock (_gate)
        {
            // If the member has since begun a session on another connection, that session now owns its records.
            if (!_sessions.TryGetValue((session.Group, session.Member), out var current)
                || !ReferenceEquals(current.Connection, session.Connection))
            {
                return;
            }

            session = current;
            _sessions.Remove((session.Group, session.Member));
        }

        foreach (var id in session.Partitions)
        {
            partitions.FindExisting(id)?.Release(session.Member);
        }

        if (IsGroupIdle(session.Group))
        {
            _ = partitions.RemoveIdleGroupAsync(session.Group, () => IsGroupIdle(session.Group));
        }
    }

    internal IReadOnlyList<SharePartitionId> RotatePartitions(ShareSession session)
    {
        lock (_gate)
        {
            return session.RotatePartitions();
        }
    }

    private bool IsGroupIdle(string group)
    {
        lock (_gate)
        {
            return !_sessions.Keys.Any(key => key.Group == group);
        }
    }
}
