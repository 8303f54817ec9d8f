using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Tracks the entities of one call that have no final result yet, and the errors of those that failed. Thread-safe.
/// </summary>
/// <param name="action">The operation's description for error messages, such as "create the topic".</param>
/// <param name="changes">
/// Whether the call changes state, so that a retry may fail because of an earlier attempt whose response was lost.
/// </param>
/// <param name="isNew">Whether an entity's topic is so new that an "unknown topic" error should be retried.</param>
internal abstract class PendingKeys<TKey>(string action, IEnumerable<TKey> keys, bool changes, Func<TKey, bool> isNew)
    where TKey : notnull
{
    private const string UnknownOutcomeHint =
        " An earlier try of this call got no response, so that this may be its own effect.";

    // A Dictionary preserves the caller's key order here, because keys are only removed and never added. An
    // OrderedDictionary would be slower, because each removal shifts all later keys.
    private readonly Dictionary<TKey, (ErrorCode Code, string? Message)> _lastErrorByPendingKey =
        new(keys.Distinct().Select(key => KeyValuePair.Create(key, (ErrorCode.None, (string?)null))));
    private readonly HashSet<TKey> _keysWithUnknownOutcome = [];

    protected Lock SyncLock { get; } = new();

    protected Dictionary<TKey, ClientException> Errors { get; } = [];

    public IReadOnlyList<TKey> Remaining
    {
        get
        {
            lock (SyncLock)
            {
                return [.. _lastErrorByPendingKey.Keys];
            }
        }
    }

    /// <summary>Clears the last errors of these entities before a request is sent for them.</summary>
    public void BeginAttempt(IEnumerable<TKey> entities)
    {
        lock (SyncLock)
        {
            foreach (var key in entities.Where(_lastErrorByPendingKey.ContainsKey))
            {
                _lastErrorByPendingKey[key] = default;
            }
        }
    }

    /// <summary>Call it after the response was read. Fails the entities that the response did not mention.</summary>
    public void EndAttempt(IEnumerable<TKey> entities, int broker)
    {
        // The query is deferred, and so runs under the lock.
        var unmentioned = entities.Where(
            key => _lastErrorByPendingKey.TryGetValue(key, out var error) && error.Code == ErrorCode.None);
        FailPending(unmentioned, ErrorCode.UnknownServerError, $"Broker {broker} does not mention it in its response.");
    }

    /// <summary>
    /// Records a broker's error for one entity. The entity fails, or stays pending if the error is temporary.
    /// </summary>
    public void Reject(TKey key, ErrorCode code, string? message)
    {
        lock (SyncLock)
        {
            if (!_lastErrorByPendingKey.ContainsKey(key))
            {
                return;
            }

            var isUnknownTopic = code is ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId;
            var isUnknownNewTopic = isUnknownTopic && isNew(key);
            if (!IsTemporaryError(code) && !isUnknownNewTopic)
            {
                FailKey(key, code, message);
                return;
            }

            _lastErrorByPendingKey[key] = (code, message);
            if (changes && code == ErrorCode.RequestTimedOut)
            {
                // The broker has started the operation, and may still complete it after the timeout.
                _keysWithUnknownOutcome.Add(key);
            }
        }
    }

    /// <summary>Marks the given entities for a retry, if they are still pending.</summary>
    /// <param name="wasSent">Whether the request was sent, so that the broker may have executed it.</param>
    public void Postpone(IEnumerable<TKey> entities, string reason, bool wasSent)
    {
        lock (SyncLock)
        {
            foreach (var key in entities.Where(_lastErrorByPendingKey.ContainsKey))
            {
                _lastErrorByPendingKey[key] = (ErrorCode.NetworkException, reason);
                if (changes && wasSent)
                {
                    _keysWithUnknownOutcome.Add(key);
                }
            }
        }
    }

    /// <summary>Fails the given entities, if they are still pending.</summary>
    /// <param name="code">Null to use the last temporary error of each entity.</param>
    public void FailPending(IEnumerable<TKey> entities, ErrorCode? code = null, string? message = null)
    {
        lock (SyncLock)
        {
            foreach (var key in entities.Where(_lastErrorByPendingKey.ContainsKey).ToList())
            {
                if (code is not null)
                {
                    FailKey(key, code.Value, message);
                    continue;
                }

                var (lastCode, lastMessage) = _lastErrorByPendingKey[key];
                var finalCode = lastCode == ErrorCode.None ? ErrorCode.RequestTimedOut : lastCode;
                FailKey(key, finalCode, lastMessage);
            }
        }
    }

    /// <returns>False when the entity already has a response, or was not requested.</returns>
    protected bool TryRemovePending(TKey key) => _lastErrorByPendingKey.Remove(key);

    private void FailKey(TKey key, ErrorCode code, string? message)
    {
        _lastErrorByPendingKey.Remove(key);
        var name = key switch
        {
            "" => "",
            string text => $" '{text}'",
            _ => $" {key}",
        };
        var reason = string.IsNullOrEmpty(message) ? $"{code}." : message;
        var hint = _keysWithUnknownOutcome.Contains(key) ? UnknownOutcomeHint : "";
        Errors[key] = new ClientException(code, $"Cannot {action}{name}: {reason}{hint}");
    }

    /// <summary>
    /// The errors that admin calls retry. These are fewer than <see cref="Errors.IsRetriable"/>: an unknown topic, for
    /// example, is a final error here.
    /// </summary>
    private static bool IsTemporaryError(ErrorCode code) => code is
        ErrorCode.NotController or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable
            or ErrorCode.CoordinatorLoadInProgress
        or ErrorCode.NotLeaderOrFollower or ErrorCode.LeaderNotAvailable or ErrorCode.FencedLeaderEpoch
        or ErrorCode.UnknownLeaderEpoch
        or ErrorCode.OffsetNotAvailable
        or ErrorCode.NetworkException or ErrorCode.RequestTimedOut or ErrorCode.ThrottlingQuotaExceeded
        or ErrorCode.UnstableOffsetCommit
        or ErrorCode.ConcurrentTransactions;
}

/// <inheritdoc/>
internal sealed class PendingKeys<TKey, TValue>(
    string action, IEnumerable<TKey> keys, bool changes, Func<TKey, bool> isNew)
    : PendingKeys<TKey>(action, keys, changes, isNew)
    where TKey : notnull
{
    private readonly Dictionary<TKey, TValue> _values = [];

    /// <summary>The call's results. Valid only when no entity is pending.</summary>
    public Results<TKey, TValue> Results => new(_values, Errors);

    public void SetResult(TKey key, TValue value)
    {
        lock (SyncLock)
        {
            if (TryRemovePending(key))
            {
                _values[key] = value;
            }
        }
    }
}
