using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.Streams;

/// <summary>
/// Distinguishes failures that a record caused from failures that any record would have met. Only the first kind may
/// skip a record.
/// </summary>
internal static class ErrorClassifier
{
    /// <summary>
    /// Whether a retry may succeed, because the error was a lack of memory or a retriable client error.
    /// </summary>
    /// <remarks>A missing topic does not count, because a record may have chosen the topic's name.</remarks>
    public static bool IsTransient(Exception error) => Causes.IsOutOfMemory(error)
        || IsMemoryLimit(error)
        || Causes.Any(
            error,
            static cause =>
                cause is ClientException { IsRetriable: true, Code: not ErrorCode.UnknownTopicOrPartition });

    /// <summary>
    /// Whether a memory reservation was refused. Unlike running out of heap memory, this never leaves a store or buffer
    /// partly updated.
    /// </summary>
    public static bool IsMemoryLimit(Exception error) =>
        Causes.Any(error, static cause => cause is MemoryLimitException);

    public static bool IsCausedByRecord(Exception error) =>
        !IsTransient(error) && !Causes.Any(error, IsCausedByProgram);

    private static bool IsCausedByProgram(Exception cause) =>
        cause is TypeLoadException or TypeInitializationException or FileLoadException or BadImageFormatException
            or ThreadInterruptedException
            or SerdeNotReadyException;
}
