namespace Milena.Platform;

/// <summary>Looks into an exception: serializers, functions and plug-ins wrap what they catch.</summary>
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
    /// A decoder that trusts a damaged length may ask for an array that no machine can hold. .NET throws the same
    /// exception then, and only its message differs.
    /// </remarks>
    public static bool IsOutOfMemory(Exception? error) =>
        Any(error, static cause =>
            cause is OutOfMemoryException && !cause.Message.StartsWith("Array dimensions", StringComparison.Ordinal));
}
