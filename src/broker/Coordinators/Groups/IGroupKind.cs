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

    /// <param name="key">Without its leading int16.</param>
    /// <param name="value">With its leading int16; null for a tombstone.</param>
    /// <returns>False if the record cannot be read.</returns>
    bool Replay(short keyType, ReadOnlyMemory<byte> key, byte[]? value);

    /// <summary>All records are replayed: sets the timers of the kind's groups.</summary>
    void Loaded(in Step step);

    /// <returns>False if the timer does not belong to this kind.</returns>
    bool TryFire(TimerName timer, in Step step);

    /// <summary>The coordinator ends: serves the requests that are parked, if the kind parks any.</summary>
    void Unload(in Step step)
    {
    }
}
