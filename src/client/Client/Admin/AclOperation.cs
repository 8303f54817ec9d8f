namespace Milena.Client;

/// <summary>What a client may be allowed to do with a resource, with Kafka's numeric values.</summary>
public enum AclOperation : sbyte
{
    Unknown = 0,

    /// <summary>Only in filters.</summary>
    Any = 1,
    All = 2,
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
    CreateTokens = 13,
    DescribeTokens = 14,
    TwoPhaseCommit = 15,
}

/// <summary>Decodes the authorized operations that a broker reports for this client (KIP-430).</summary>
internal static class AuthorizedOperations
{
    private const int NotAsked = int.MinValue;

    /// <param name="bits">Bit n stands for the operation n.</param>
    /// <returns>Null if the broker does not say.</returns>
    public static IReadOnlySet<AclOperation>? Of(int bits) =>
        bits == NotAsked ? null : Enum.GetValues<AclOperation>().Where(operation => (bits & (1 << (int)operation)) != 0).ToHashSet();
}
