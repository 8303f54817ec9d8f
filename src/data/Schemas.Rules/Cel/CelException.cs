namespace Milena.Schemas.Rules;

/// <summary>A CEL expression cannot be parsed, or its evaluation fails for this data.</summary>
internal sealed class CelException(string message, Exception? inner = null) : Exception(message, inner);
