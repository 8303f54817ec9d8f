namespace Milena.Client.EntityFrameworkCore;

// These classes are public and not sealed because EF Core's proxies and compiled models refuse other entity types.

/// <summary>
/// A row of the table <c>MilenaOutbox</c>: a record that waits to be sent. Deleting the row discards the record.
/// </summary>
public class OutboxRecord
{
    /// <summary>The number that the database has given the row. Records with one key are sent in this order.</summary>
    public long Id { get; internal set; }

    /// <summary>The topic that the record goes to.</summary>
    public string Topic { get; internal set; } = "";

    /// <summary>The bytes of the key; null if the record has none.</summary>
    public byte[]? Key { get; internal set; }

    /// <summary>The bytes of the value; null for a tombstone.</summary>
    public byte[]? Value { get; internal set; }

    /// <summary>When the record was added, in UTC milliseconds since 1970. It becomes the record's timestamp.</summary>
    public long TimestampMs { get; internal set; }

    /// <summary>How often sending has failed.</summary>
    public int Failures { get; internal set; }

    /// <summary>Why sending has failed the last time; null if it has not.</summary>
    public string? Error { get; internal set; }

    internal byte[] Headers { get; set; } = [];

    /// <summary>
    /// A hash of topic and key, or a random number for a record without a key. Records of one lane keep their order.
    /// </summary>
    internal long Lane { get; set; }

    /// <summary>The time of the next attempt after a failure. No row of the same lane is sent before then.</summary>
    internal long RetryAtMs { get; set; }

    /// <summary>Whether all rows of the topic, not only of the lane, wait until <see cref="RetryAtMs"/>.</summary>
    internal bool HoldsTopic { get; set; }
}

/// <summary>
/// The one row of the table <c>MilenaOutboxLease</c>, which says which instance of the application is sending.
/// </summary>
public class OutboxLease
{
    internal int Id { get; set; }

    /// <summary>Null while no relay is sending.</summary>
    internal Guid? Owner { get; set; }

    /// <summary>Rises each time the lease is taken or renewed.</summary>
    internal long Turn { get; set; }
}

/// <summary>
/// A row of the table <c>MilenaInbox</c>: a record that a group has handled. A record has one or two rows, and
/// deleting them lets the group handle it again.
/// </summary>
public class InboxRecord
{
    /// <summary>A hash of the group and of what identifies the record.</summary>
    public Guid Id { get; internal set; }

    /// <summary>The group that has handled the record.</summary>
    public string Group { get; internal set; } = "";

    /// <summary>The record's topic.</summary>
    public string Topic { get; internal set; } = "";

    /// <summary>The record's partition.</summary>
    public int Partition { get; internal set; }

    /// <summary>The record's offset.</summary>
    public long Offset { get; internal set; }

    /// <summary>When the handler began, in UTC milliseconds since 1970.</summary>
    public long HandledAtMs { get; internal set; }
}
