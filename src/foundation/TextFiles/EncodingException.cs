namespace Milena.TextFiles;

/// <summary>A text cannot be decoded. The message names the line.</summary>
public sealed class EncodingException(string message, Exception? cause = null) : Exception(message, cause);
