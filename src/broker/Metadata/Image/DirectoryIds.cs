namespace Milena.Metadata.Image;

/// <summary>
/// Reserved ids that a partition's list of log directories can hold instead of a real directory id (KIP-858).
/// </summary>
public static class DirectoryIds
{
    /// <summary>The broker has not yet reported the replica's directory.</summary>
    public static Guid Unassigned => Guid.Empty;

    /// <summary>The replica is in an offline directory whose id the broker does not know.</summary>
    public static Guid Lost { get; } = CreateReservedId(1);

    /// <summary>Written by Kafka during an upgrade, for brokers that did not yet report directories.</summary>
    public static Guid Migrating { get; } = CreateReservedId(2);

    /// <summary>
    /// Not a directory: the broker reports that the replica's disk is full. If the replica leads, another in-sync
    /// replica takes over; if it follows, it leaves the ISR. An older controller treats this id as an offline
    /// directory, and the broker then reports the real one.
    /// </summary>
    public static Guid NoSpace { get; } = CreateReservedId(99);

    private static Guid CreateReservedId(byte number) => new(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, number);
}
