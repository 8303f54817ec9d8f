namespace Milena.Tier;

/// <summary>The store could not do what it was asked. The log says so already, once for as long as it lasts.</summary>
public sealed class TierStoreException(string message, Exception? cause) : IOException(message, cause);
