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

    /// <summary>Pauses topics, and says why.</summary>
    Halt = 68,

    /// <summary>Replaces the <see cref="Protocol.MirrorTopicProgress"/> of topics, if it is the expected one.</summary>
    SetProgress = 69,

    /// <summary>Stores which values and connectors the mirror has copied.</summary>
    SetCopies = 70,

    /// <summary>Stores why the mirror waits for an owner, or that it does not.</summary>
    SetOwnerProblem = 71,
}
