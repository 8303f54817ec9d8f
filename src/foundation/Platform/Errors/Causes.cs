namespace Milena.Platform;

/// <summary>Searches inner exceptions, because serializers, functions and plug-ins wrap what they catch.</summary>
internal static class Causes
{
    /// <summary>Whether the exception or any of its inner exceptions matches.</summary>
    public static bool Any(Exception? error, Func<Exception, bool> matches)
    {
        if (error is null)
        {
            return false;
        }

        if (matches(error))
        {
            return true;
        }

        if (error is AggregateException aggregate)
        {
            return aggregate.InnerExceptions.Any(inner => Any(inner, matches));
        }

        return Any(error.InnerException, matches);
    }

    /// <summary>
    /// Whether memory has run out. This is not the record's fault, so no record may be skipped because of it.
    /// </summary>
    /// <remarks>
    /// An "Array dimensions" error is excluded. .NET throws it, also as <see cref="OutOfMemoryException"/>, when a
    /// decoder trusts a corrupt length and requests an impossibly large array. That is the record's fault.
    /// </remarks>
    public static bool IsOutOfMemory(Exception? error) =>
        Any(error, static cause =>
            cause is OutOfMemoryException && !cause.Message.StartsWith("Array dimensions", StringComparison.Ordinal));
}
