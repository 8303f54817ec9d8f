namespace Milena.Operations.Resources;

internal static class Dependencies
{
    /// <summary>The names and all that they need, each after what it needs.</summary>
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
