namespace Milena.Wire;

/// <summary>A broker answers, and does not let this client in.</summary>
public sealed class LoginRefusedException(string message) : IOException(message);
