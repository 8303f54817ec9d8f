namespace Milena.Model;

/// <summary>A tiered storage that has records of the cluster's topics, though its brokers are set to use another one.</summary>
public static class LeftTierStore
{
    /// <summary>By this name a broker tells which one it is, where there is one. It cannot be set.</summary>
    public const string Setting = "milena.tier.left.url";
}
