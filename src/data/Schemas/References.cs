namespace Milena.Schemas;

/// <summary>Sorts referenced schemas in dependency order.</summary>
internal static class References
{
    private const int MaxCount = 10_000;

    /// <summary>
    /// Returns every referenced schema once, each after the schemas that it refers to. If several have the same name,
    /// the first is used.
    /// </summary>
    /// <exception cref="InvalidSchemaException">The references are circular, or there are too many.</exception>
    public static IReadOnlyList<ReferencedSchema> SortByDependency(IReadOnlyList<ReferencedSchema> references)
    {
        var ordered = new List<ReferencedSchema>();
        var seen = new HashSet<string>();
        var path = new List<ReferencedSchema>();
        VisitReferences(references);
        return ordered;

        void VisitReferences(IReadOnlyList<ReferencedSchema> level)
        {
            foreach (var reference in level)
            {
                if (path.Any(ancestor => ancestor.Name == reference.Name && ancestor.Text == reference.Text))
                {
                    throw new InvalidSchemaException(
                        $"References are circular: {string.Join(" → ", path.Append(reference).Select(step => step.Name))}.");
                }

                if (!seen.Add(reference.Name))
                {
                    continue;
                }

                if (path.Count >= SchemaText.MaxDepth || seen.Count > MaxCount)
                {
                    throw new InvalidSchemaException(
                        $"There are more than {MaxCount} references, or more than {SchemaText.MaxDepth} levels of them.");
                }

                path.Add(reference);
                VisitReferences(reference.References);
                path.RemoveAt(path.Count - 1);
                ordered.Add(reference);
            }
        }
    }
}
