namespace Milena.Model;

/// <summary>Tells a failure of the machine from one of a record, which may be passed over.</summary>
internal static class Shortage
{
    /// <summary>Whether memory has run out, also where a library or a plug-in has wrapped that in an exception of its own.</summary>
    public static bool IsOfMemory(Exception? error) => error switch
    {
        null => false,
        OutOfMemoryException => true,
        AggregateException all => all.InnerExceptions.Any(IsOfMemory),
        _ => IsOfMemory(error.InnerException),
    };
}
