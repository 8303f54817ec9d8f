using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Groups;

/// <summary>One kind of group on a coordinator: the requests of its members, its records and its timers.</summary>
/// <remarks>
/// The coordinator asks its kinds in their order. A kind leaves to the others what is about a group of another kind. State is changed when a
/// request is handled; a replay of the records that were appended meanwhile must give the same state.
/// </remarks>
internal interface IGroupKind
{
    /// <summary>The types of the keys of the kind's records.</summary>
    IReadOnlyCollection<short> KeyTypes { get; }

    /// <returns>False if the request is no affair of this kind.</returns>
    bool TryHandle(in CoordinatorRequest request, in Step step);

    /// <param name="key">Without its leading int16.</param>
    /// <param name="value">With its leading int16; null for a tombstone.</param>
    /// <returns>False if the record cannot be read.</returns>
    bool Replay(short keyType, ReadOnlyMemory<byte> key, byte[]? value);

    /// <summary>All records are replayed: sets the timers of the kind's groups.</summary>
    void Loaded(in Step step);

    /// <returns>False if the timer is none of this kind.</returns>
    bool TryFire(TimerName timer, in Step step);

    /// <summary>The coordinator ends: answers the requests that are parked.</summary>
    void Unload(in Step step);
}
