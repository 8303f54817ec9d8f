using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Groups;

/// <summary>One kind of group on a coordinator: the requests of its members, its records and its timers.</summary>
/// <remarks>
/// The coordinator offers a request to each kind in order. A kind declines requests for groups of other kinds. State
/// changes when a request is handled; replaying the appended records must give the same state.
/// </remarks>
internal interface IGroupKind
{
    /// <summary>The types of the keys of the kind's records.</summary>
    IReadOnlyCollection<short> KeyTypes { get; }

    /// <returns>False if this kind does not handle the request.</returns>
    bool TryHandle(in CoordinatorRequest request, in Step step);

    /// <param name="key">The record key, without its int16 type prefix.</param>
    /// <param name="value">The record value, including its int16 version prefix; null for a tombstone.</param>
    /// <returns>False if the record cannot be read.</returns>
    bool Replay(short keyType, ReadOnlyMemory<byte> key, byte[]? value);

    /// <summary>Called after all records have been replayed. Starts the timers of this kind's groups.</summary>
    void Loaded(in Step step);

    /// <returns>False if the timer does not belong to this kind.</returns>
    bool TryFire(TimerName timer, in Step step);

    /// <summary>Called when the coordinator is unloaded. Responds to any requests that are still waiting.</summary>
    void Unload(in Step step)
    {
    }
}
