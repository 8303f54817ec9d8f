namespace Milena.Model;

/// <summary>What backups, restores and mirrors must know about a feature that has state.</summary>
/// <param name="Name">The feature's name in messages and in the manual.</param>
internal sealed record StatefulFeature(string Name)
{
    /// <summary>Empty if the state is elsewhere: in the cluster's metadata, a coordinator or a database.</summary>
    public IReadOnlyList<StateTopic> Topics { get; init; } = [];

    /// <summary>Topic settings that brokers return only by name, and that belong into every copy of a topic.</summary>
    public IReadOnlyList<string> HiddenTopicSettings { get; init; } = [];

    /// <summary>Whether the state holds offsets, and so is wrong after a restore that gives records new ones.</summary>
    public bool StoresOffsets { get; init; }
}

/// <summary>A kind of topic in which a feature keeps state.</summary>
/// <param name="Matches">Recognizes such a topic by its name and settings.</param>
internal sealed record StateTopic(CopyStage Stage, Func<string, IReadOnlyDictionary<string, string>, bool> Matches)
{
    /// <summary>Whether the feature deletes the records that it no longer needs. That is no loss.</summary>
    public bool IsPurgedByOwner { get; init; }

    /// <summary>Whether each site's service has its own such topic, so that mirrors' patterns skip it.</summary>
    public bool IsPerSite { get; init; }

    /// <summary>Whether a mirror may fill the topic although a service of this cluster uses it.</summary>
    public bool MayBeMirrored { get; init; }

    /// <summary>Whether the records are signed for their log id, so that whoever sets it can replay them.</summary>
    public bool IsSigned { get; init; }
}

/// <summary>
/// State refers only to state of a later stage. So a backup reads the stages in this order, and a restore writes them
/// in reverse. The copy then has everything that it refers to, and work may repeat but is never skipped.
/// </summary>
internal enum CopyStage
{
    /// <summary>What starts work as soon as a service reads it: connectors and SQL statements.</summary>
    Jobs,

    /// <summary>
    /// What says that records exist or were processed: offsets, snapshots, delivered schedules, purged repartition
    /// topics. The offsets of groups come first.
    /// </summary>
    Positions,

    Records,

    /// <summary>What is needed to process records: schemas, encryption keys and code.</summary>
    Definitions,
}
