using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Tells failures that a record has caused from those that would have hit any record. Only the first kind may leave a record out.</summary>
internal static class Blame
{
    /// <summary>Whether the same work may succeed later: the memory was short, or the cluster did not answer.</summary>
    /// <remarks>A topic that is missing does not count: a record may have named it.</remarks>
    public static bool IsPassing(Exception error) => Causes.IsLackOfMemory(error)
        || Causes.Any(error, static cause => cause is ClientException { IsRetriable: true, Code: not ErrorCode.UnknownTopicOrPartition });

    public static bool IsOfRecord(Exception error) => !IsPassing(error) && !Causes.Any(error, IsOfProgram);

    private static bool IsOfProgram(Exception cause) =>
        cause is TypeLoadException or TypeInitializationException or FileLoadException or BadImageFormatException or ThreadInterruptedException;
}
