namespace Milena.Model;

/// <summary>Searches an exception and its causes, because serializers, functions and plug-ins wrap what they catch.</summary>
internal static class Causes
{
    /// <summary>Whether the exception, or any of its causes, matches.</summary>
    public static bool Any(Exception? error, Func<Exception, bool> isIt) =>
        error is not null
        && (isIt(error) || (error is AggregateException all ? all.InnerExceptions.Any(one => Any(one, isIt)) : Any(error.InnerException, isIt)));

    /// <summary>Whether memory has run out. This is not the record's fault, so no record may be skipped because of it.</summary>
    public static bool IsLackOfMemory(Exception? error) => Any(error, static cause => cause is OutOfMemoryException);
}
