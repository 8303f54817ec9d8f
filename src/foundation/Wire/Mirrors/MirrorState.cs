namespace Milena.Wire;

/// <summary>The cutover state of a mirrored topic. The numeric values are persisted and sent on the wire.</summary>
public enum MirrorState : sbyte
{
    /// <summary>Read-only. Its records come from the source.</summary>
    Following = 0,

    /// <summary>Like <see cref="Following"/>, while a cutover waits for the last records.</summary>
    CatchingUp = 1,

    /// <summary>Read-only, and nothing is fetched. The partition leaders finalize their end offsets.</summary>
    Sealing = 2,

    /// <summary>Writable.</summary>
    Switched = 3,

    /// <summary>Writable, and its new records flow to the source.</summary>
    Returning = 4,

    /// <summary>Read-only, while its last records flow to the source.</summary>
    HandingBack = 5,
}

/// <summary>The action of an AlterMirror request. The numeric values are sent on the wire.</summary>
public enum MirrorAction : sbyte
{
    /// <summary>Creates a mirror.</summary>
    Start = 0,

    /// <summary>Changes its settings.</summary>
    Change = 1,

    /// <summary>Stops copying for a while.</summary>
    Pause = 2,

    /// <summary>Ends a pause.</summary>
    Resume = 3,

    /// <summary>Removes a mirror.</summary>
    Stop = 4,

    /// <summary>Begins a cutover.</summary>
    Switch = 5,

    /// <summary>Begins or finishes a failback.</summary>
    Return = 6,

    /// <summary>Begins a failback that first saves and removes the records that only the source has.</summary>
    SetAside = 7,

    /// <summary>Removes saved records from the end of a topic. A mirror's supervisor sends it to the source.</summary>
    Truncate = 8,

    /// <summary>
    /// Creates mirrored topics. Only a mirror's supervisor may ask for this action and the following ones.
    /// </summary>
    AddTopics = 64,

    /// <summary>Adds partitions to mirrored topics.</summary>
    AddPartitions = 65,

    /// <summary>Changes the state of topics.</summary>
    Move = 66,

    /// <summary>Stores <see cref="MirrorMarks"/> on topics.</summary>
    Mark = 67,

    /// <summary>Pauses topics, and says why.</summary>
    Halt = 68,
}

/// <summary>The keys of the metadata entries ("marks") that are stored on a mirrored topic.</summary>
public static class MirrorMarks
{
    /// <summary>The id of a cutover, shared by all topics that are cut over together.</summary>
    public const string Switch = "switch.id";

    /// <summary>How long the cutover waits for the last records, in milliseconds.</summary>
    public const string SwitchTimeout = "switch.patience.ms";

    /// <summary>When the topic began to take writes, in milliseconds since 1970.</summary>
    public const string SwitchedAt = "switch.at.ms";

    /// <summary>
    /// The topic's epoch in which an operator has asked for <see cref="MirrorAction.SetAside"/>. The permission ends
    /// with that epoch.
    /// </summary>
    public const string SetAsideEpoch = "back.set-aside.epoch";

    /// <summary>
    /// The topic's highest leader epoch at the source. It is updated when the source's epoch has advanced by half of
    /// <see cref="LeaderEpochGap"/>.
    /// </summary>
    public const string SourceLeaderEpoch = "source.leader.epoch";

    /// <summary>How far the leader epochs of a mirrored topic lie above <see cref="SourceLeaderEpoch"/>.</summary>
    public const int LeaderEpochGap = 1_000_000;
}
