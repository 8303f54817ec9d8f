namespace Milena.Network;

/// <summary>
/// Rejects a request by closing its connection, as is needed for a produce request with acks=0. This exception is
/// expected and does not indicate a bug.
/// </summary>
public sealed class CloseConnectionException(string reason) : Exception(reason);
