namespace Milena.Model;

/// <summary>Looks into an exception: serializers, functions and plug-ins wrap what they catch.</summary>
internal static class Causes
{
    /// <summary>Whether the exception, or any that has caused it, is such a one.</summary>
    public static bool Any(Exception? error, Func<Exception, bool> isIt) =>
        error is not null
        && (isIt(error) || (error is AggregateException all ? all.InnerExceptions.Any(one => Any(one, isIt)) : Any(error.InnerException, isIt)));

    /// <summary>Whether memory has run out. That is no fault of a record, so no record may be passed over for it.</summary>
    /// <remarks>
    /// .NET throws the same exception for an array that no machine can hold, as a decoder asks for that believes a damaged length. Only the
    /// message tells the two apart.
    /// </remarks>
    public static bool IsLackOfMemory(Exception? error) =>
        Any(error, static cause => cause is OutOfMemoryException && !cause.Message.StartsWith("Array dimensions", StringComparison.Ordinal));
}
