namespace Milena.Operations.Resources;

internal static class Dependencies
{
    /// <summary>
    /// Returns the names and their transitive dependencies, with dependencies before their dependents.
    /// </summary>
    public static List<string> SortTopologically(IEnumerable<string> names, Func<string, IEnumerable<string>> needs)
    {
        var ordered = new List<string>();
        var seen = new HashSet<string>();
        Visit(names);
        return ordered;

        void Visit(IEnumerable<string> candidates)
        {
            foreach (var name in candidates.Where(seen.Add))
            {
                Visit(needs(name));
                ordered.Add(name);
            }
        }
    }
}
