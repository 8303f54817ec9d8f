namespace Milena.Client;

/// <summary>The types of acknowledgement, with the protocol's numbers.</summary>
internal enum ShareAckType : sbyte
{
    /// <summary>The offset has no record.</summary>
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,
    Renew = 4,

    /// <summary>Sent as <see cref="Release"/>, with a tag that asks Milena not to count the delivery.</summary>
    Unread = -1,
}

/// <summary>The acquisition lock of one delivery of a record. Only its owner changes it.</summary>
/// <remarks>Its times are those of the owner's monotonic clock.</remarks>
internal sealed class RecordLock(RecordLocks owner, SharePartitionKey partition, long offset, int deliveryCount)
{
    public RecordLocks Owner => owner;

    public SharePartitionKey Partition => partition;

    public long Offset => offset;

    public int DeliveryCount => deliveryCount;

    /// <summary>Counted from the sending of the request, so it is never later than at the broker.</summary>
    public TimeSpan ExpiresAt { get; set; }

    /// <summary>When the application got the record. Until then, when the consumer got it.</summary>
    public TimeSpan HeldSince { get; set; }

    public bool IsHandedOut { get; set; }

    /// <summary>Whether the application has read on, and so may never acknowledge the record.</summary>
    public bool IsLeftBehind { get; set; }

    /// <summary>Whether the broker may have given the record to another member.</summary>
    public bool IsLost { get; set; }

    /// <summary>False once the broker has refused a renewal, or the record was held for too long.</summary>
    public bool IsRenewable { get; set; } = true;

    /// <summary>Null until the record is acknowledged.</summary>
    public ShareAckType? Outcome { get; set; }

    public bool IsValidAt(TimeSpan now) => !IsLost && now < ExpiresAt;
}
