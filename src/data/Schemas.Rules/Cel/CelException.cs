namespace Milena.Schemas.Rules;

/// <summary>An expression cannot be read, or has no value for this data.</summary>
internal sealed class CelException(string message, Exception? inner = null) : Exception(message, inner);
