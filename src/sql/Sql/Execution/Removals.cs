namespace Milena.Sql.Execution;

/// <summary>Lists the edits that drop relations, each before its inputs.</summary>
internal static class Removals
{
    /// <summary>Drops relations with all that depend on them, except what other transactions have staged.</summary>
    public static List<RemoveRelation> Of(IReadOnlyCollection<string> names, Catalog catalog) =>
    [
        .. catalog.ListWithDependents(names)
            .Where(name => names.Contains(name) || !StagedNames.IsStaged(name))
            .Select(name => RemoveRelation.Of(name, catalog) with { IsCascaded = !names.Contains(name) }),
    ];

    /// <summary>Drops the plain views on which nothing but other plain views depend.</summary>
    public static List<RemoveRelation> OfUnusedPlainViews(Catalog catalog)
    {
        var unused = catalog.PlainViews.Keys.Where(
            name => catalog.ListWithDependents([name]).TrueForAll(catalog.PlainViews.ContainsKey));
        return Of([.. unused], catalog);
    }

    /// <summary>
    /// Completes edits, so that they also drop the staged views that read a dropped relation. Those belong to a
    /// transaction that then fails, or to one that has ended without a commit.
    /// </summary>
    /// <exception cref="SqlException">The catalog does not allow an edit.</exception>
    public static EditCatalog AddStagedReaders(IEnumerable<CatalogEdit> edits, Catalog catalog)
    {
        var completed = new List<CatalogEdit>();
        foreach (var edit in edits)
        {
            var dependents = edit is RemoveRelation ? catalog.ListWithDependents([edit.Name]).SkipLast(1) : [];
            foreach (var reader in dependents.Where(StagedNames.IsStaged))
            {
                AddEdit(OfStaged(reader, catalog));
            }

            AddEdit(edit);
        }

        return new EditCatalog(completed);

        void AddEdit(CatalogEdit edit)
        {
            catalog = edit.ApplyTo(catalog);
            completed.Add(edit);
        }
    }

    /// <summary>Drops a staged relation, and its topic if the transaction has created that.</summary>
    public static RemoveRelation OfStaged(string name, Catalog catalog) =>
        KeepAdoptedTopic(RemoveRelation.Of(name, catalog), catalog) with { IsCascaded = true };

    /// <summary>Adapts a removal that no DROP has asked for, which may delete only a topic that SQL created.</summary>
    public static RemoveRelation KeepAdoptedTopic(RemoveRelation removal, Catalog catalog) => removal with
    {
        DeletesTopic = removal.DeletesTopic && !catalog.Sources[removal.Name].HasAdoptedTopic,
    };
}
