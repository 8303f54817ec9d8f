using Milena.Model;
using Milena.Storage;
using static Milena.Replication.ReplicaActor;

namespace Milena.Replication;

/// <summary>
/// The condition that must still hold when a conditional append is written. The sender has already checked the log
/// below the offset <paramref name="Since"/>.
/// </summary>
/// <param name="AppendId">Null if the append has no id.</param>
/// <param name="AnyVersion">Whether the key may get other records meanwhile, outside of transactions.</param>
internal sealed record KeyCondition(KeyHash Key, KeyHash? AppendId, long Since, bool AnyVersion)
{
    /// <summary>Returned if the condition may no longer hold. The sender must then look the key up again.</summary>
    public const ErrorCode Changed = KeyIndexes.Conflict;
}

/// <summary>
/// Checks the conditions of appends in the replica's actor, where nothing can come between the check and the write.
/// </summary>
internal sealed class KeyGuard(Replica replica)
{
    /// <summary>
    /// The keys of the appends that are batched for the next write, and so are not indexed yet. Created on first use.
    /// </summary>
    private HashSet<KeyHash>? _unwrittenKeys;
    private bool _hasUnwrittenUnconditionalAppend;

    /// <summary>
    /// Adds the append to the batch for the next write, unless its condition fails or conflicts with that batch. The
    /// append is tracked until <see cref="OnWritten"/>.
    /// </summary>
    public bool TryAdd(Append append)
    {
        if (append.Condition is not { } condition)
        {
            _hasUnwrittenUnconditionalAppend = true;
            return true;
        }

        _unwrittenKeys ??= [];
        if (_hasUnwrittenUnconditionalAppend || ConflictsWith(condition, _unwrittenKeys) || !IsConditionMet(append))
        {
            return false;
        }

        _unwrittenKeys.Add(condition.Key);
        if (condition.AppendId is { } appendId)
        {
            _unwrittenKeys.Add(appendId);
        }

        return true;
    }

    private static bool ConflictsWith(KeyCondition condition, HashSet<KeyHash> unwrittenKeys)
    {
        if (condition.AnyVersion)
        {
            return condition.AppendId is { } appendId && unwrittenKeys.Contains(appendId);
        }

        return unwrittenKeys.Contains(condition.Key);
    }

    public void OnWritten()
    {
        _unwrittenKeys?.Clear();
        _hasUnwrittenUnconditionalAppend = false;
    }

    /// <summary>Whether the append's condition, if any, holds for the log as it is.</summary>
    public bool IsConditionMet(Append append)
    {
        if (append.Condition is not { } condition)
        {
            return true;
        }

        try
        {
            var index = replica.Log.Keys;
            if (!index.HasNoEntrySince(condition.Key, condition.Since, onlyTransactional: condition.AnyVersion))
            {
                return false;
            }

            if (condition.AnyVersion && condition.AppendId is { } appendId)
            {
                // The key may have new records, but no other attempt of this append may be among them.
                return index.HasNoEntrySince(appendId, condition.Since);
            }

            return true;
        }
        catch (Exception error) when (error is LogIOException or InvalidDataException)
        {
            // The sender repeats its lookup, hits the same error there, and reports it.
            return false;
        }
    }
}
