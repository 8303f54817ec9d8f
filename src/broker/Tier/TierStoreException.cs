namespace Milena.Tier;

/// <summary>A request to the store failed. The failure is already logged, once per outage.</summary>
public sealed class TierStoreException(string message, Exception? cause) : IOException(message, cause);
