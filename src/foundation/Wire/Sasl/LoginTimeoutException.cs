namespace Milena.Wire;

/// <summary>A broker is reachable, but it or the identity provider has not finished the login in time.</summary>
public sealed class LoginTimeoutException(string message, Exception cause) : TimeoutException(message, cause);
