namespace Milena.Client;

/// <summary>What a client may be allowed to do with a resource, with Kafka's numeric values.</summary>
public enum AclOperation : sbyte
{
    /// <summary>An operation that this client does not know.</summary>
    Unknown = 0,

    /// <summary>Only in filters.</summary>
    Any = 1,

    /// <summary>Every operation.</summary>
    All = 2,

    /// <summary>Read a topic's records, or be a member of a group.</summary>
    Read = 3,

    /// <summary>Write records, or use a transactional id.</summary>
    Write = 4,

    /// <summary>Create topics.</summary>
    Create = 5,

    /// <summary>Delete topics, records or groups.</summary>
    Delete = 6,

    /// <summary>Add partitions, or change the cluster and its access rules.</summary>
    Alter = 7,

    /// <summary>See that a resource exists, with its metadata and offsets.</summary>
    Describe = 8,

    /// <summary>Send the requests that brokers send to each other.</summary>
    ClusterAction = 9,

    /// <summary>Read settings.</summary>
    DescribeConfigs = 10,

    /// <summary>Change settings.</summary>
    AlterConfigs = 11,

    /// <summary>Write as an idempotent producer. Since Kafka 2.8, the right to write any topic includes it.</summary>
    IdempotentWrite = 12,

    /// <summary>Create delegation tokens for a user.</summary>
    CreateTokens = 13,

    /// <summary>See a user's delegation tokens.</summary>
    DescribeTokens = 14,

    /// <summary>Take part in two-phase commits.</summary>
    TwoPhaseCommit = 15,
}

/// <summary>Decodes the authorized operations that a broker reports for this client (KIP-430).</summary>
internal static class AuthorizedOperations
{
    private const int NotRequested = int.MinValue;

    /// <param name="bits">Bit n is set if the operation with the numeric value n is allowed.</param>
    /// <returns>Null if the broker did not report the operations.</returns>
    public static IReadOnlySet<AclOperation>? FromBitMask(int bits)
    {
        if (bits == NotRequested)
        {
            return null;
        }

        return Enum.GetValues<AclOperation>().Where(operation => (bits & (1 << (int)operation)) != 0).ToHashSet();
    }
}
