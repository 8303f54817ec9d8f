namespace Milena.Schemas.Rules;

/// <summary>An expression cannot be read, or fails with this data.</summary>
internal sealed class JsonataException(string message, Exception? inner = null) : Exception(message, inner);
