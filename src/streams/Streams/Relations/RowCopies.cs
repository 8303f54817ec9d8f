namespace Milena.Streams;

/// <summary>Tells the functions that steps call whether their row is added or removed.</summary>
/// <remarks>
/// A function gives equal results for equal rows. A host that adds up <see cref="Current"/> for each failure of a
/// function therefore knows how many of the present rows fail.
/// </remarks>
internal static class RowCopies
{
    /// <summary>The copies of the row that this thread evaluates; negative for copies that are removed.</summary>
    [field: ThreadStatic]
    public static long Current { get; set; }
}
