namespace Milena.Security;

/// <summary>
/// What a client does with a resource. The numbers are Kafka's, as in ACLs and in the bit sets of KIP-430.
/// </summary>
public enum Operation : sbyte
{
    /// <summary>Every operation. Used only in rules.</summary>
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
