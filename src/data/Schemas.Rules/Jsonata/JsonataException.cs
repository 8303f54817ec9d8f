namespace Milena.Schemas.Rules;

/// <summary>A JSONata expression cannot be parsed, or its evaluation fails for this data.</summary>
internal sealed class JsonataException(string message, Exception? inner = null) : Exception(message, inner);
