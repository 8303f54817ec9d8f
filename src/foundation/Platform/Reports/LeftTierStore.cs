namespace Milena.Model;

/// <summary>
/// A former tiered storage that still holds records of the cluster's topics, although the brokers are configured to use
/// another one.
/// </summary>
public static class LeftTierStore
{
    /// <summary>The read-only setting in which a broker reports that storage, if there is one.</summary>
    public const string Setting = "milena.tier.left.url";
}
