namespace Milena.Platform;

/// <summary>A statement, request or task needs more memory than <see cref="ServiceMemory"/> has left.</summary>
public sealed class MemoryLimitException(string owner, long neededBytes, long maxBytes)
    : Exception(FormatMessage(owner, neededBytes, maxBytes))
{
    /// <summary>Whether the bytes would fit if other work released its memory.</summary>
    public bool IsRetriable { get; } = neededBytes <= maxBytes;

    private static string FormatMessage(string owner, long neededBytes, long maxBytes)
    {
        var need = $"{owner} needs at least {neededBytes} bytes of memory";
        if (neededBytes > maxBytes)
        {
            return $"{need}, which exceeds {ServiceMemory.Setting} ({maxBytes}).";
        }

        return $"{need}, and other work holds too much of {ServiceMemory.Setting} ({maxBytes}). Retry later.";
    }
}
