namespace Milena.Wire;

/// <summary>A broker is reachable but refuses this client's login.</summary>
public sealed class LoginRefusedException(string message) : IOException(message);
