namespace Milena.Faults.Checking;

/// <summary>The kinds of correctness violations that a campaign detects.</summary>
public enum ViolationKind
{
    /// <summary>An acknowledged record, or one that somebody read, is not there at the end on some replica.</summary>
    Lost,

    /// <summary>A value lies at two offsets.</summary>
    Duplicated,

    /// <summary>A writer's values do not ascend with the offsets.</summary>
    Reordered,

    /// <summary>An offset showed two values.</summary>
    OffsetReused,

    /// <summary>A reader went past a record without seeing it.</summary>
    Missed,

    /// <summary>A reader was notified that the offset it had come to does not exist.</summary>
    ThrownBack,

    /// <summary>Two replicas hold different bytes at the end.</summary>
    ReplicasDiffer,

    /// <summary>
    /// A group's committed offset was lost, or the group has an offset that it never committed.
    /// </summary>
    CommitLost,

    /// <summary>A record was seen again after its deletion, or after the deletion of its topic.</summary>
    Returned,

    /// <summary>
    /// A partition has no leader, or does not show what was acknowledged, though enough replicas run.
    /// </summary>
    Unavailable,

    /// <summary>A leader or the controller changed though nobody did anything to it.</summary>
    FalseAlarm,

    /// <summary>A scheduled record was delivered before its time.</summary>
    Early,

    /// <summary>A reader of committed records was given one of an aborted transaction.</summary>
    AbortedRead,

    /// <summary>Some records of a transaction are there, and others or the offsets that it committed are not.</summary>
    Torn,

    /// <summary>
    /// An append took effect on another version than it expected or despite its error, or had a conflict without a
    /// reason.
    /// </summary>
    WrongVersion,

    /// <summary>A read by key, or the version in a conflict, does not match the topic.</summary>
    WrongRead,

    /// <summary>An operation on a key is older than one that had completed before it began.</summary>
    NotLinearizable,

    /// <summary>
    /// A schema registry lacks an acknowledged schema, has it twice, left out a version, or refused a valid schema.
    /// </summary>
    SchemaLost,

    /// <summary>An id of the schema registries stands for two schemas, or a schema has two ids.</summary>
    IdReused,

    /// <summary>A replica is still damaged, or lacks records of another one, a minute after the fault.</summary>
    NotRepaired,

    /// <summary>A share group was given a record again after a broker had confirmed its acceptance.</summary>
    Redelivered,
}

/// <param name="At">
/// When the record concerned was acknowledged or read, since the campaign began; at the end where it was neither.
/// </param>
/// <param name="Text">Which record, where, and what was there instead.</param>
/// <param name="Partition">The affected partition, or -1 if the violation isn't specific to one.</param>
public sealed record Violation(ViolationKind Kind, int Partition, TimeSpan At, string Text)
{
    public override string ToString() =>
        $"{Kind}{(Partition < 0 ? "" : $" in partition {Partition}")} at {At.TotalSeconds:F1} s: {Text}";
}
