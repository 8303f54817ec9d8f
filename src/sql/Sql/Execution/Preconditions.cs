namespace Milena.Sql.Execution;

/// <summary>
/// What a change needs of the catalog. It is checked again when the change is applied, because other statements may
/// have been applied since it was prepared.
/// </summary>
internal static class Preconditions
{
    /// <exception cref="SqlException">The catalog does not allow the change.</exception>
    public static void Check(Change change, Catalog catalog)
    {
        switch (change)
        {
            case AddSource add:
                // MayCreate throws if the name is no longer available.
                catalog.MayCreate(add.Source.Name, add.Source.IsTable, add.OrReplace, ifNotExists: false);
                Replacement.Check(catalog, add);
                break;
            case AddQuery add:
                CheckStartable(add, catalog);
                break;
            case AlterColumns alter:
                // The change lists all columns of the source. Without this check, it would remove columns that another
                // statement has added meanwhile.
                Replacement.Check(catalog, alter.Source);
                break;
            case RemoveSource remove:
                CheckRemovable(remove, catalog);
                break;
            case PauseOrResume { Id: { } id } when !catalog.Queries.Any(query => query.Id == id):
                throw new SqlException($"No query has the id {id}. SHOW QUERIES lists the ids.");
            case EndQuery { Id: { } id } when !catalog.Queries.Any(query => query.Id == id):
                throw new SqlException($"No query has the id {id}. SHOW QUERIES lists the ids.");
            case AddType add when catalog.Types.TryGetValue(add.Name, out var existing):
                throw new SqlException(
                    $"The type '{add.Name}' already exists as {existing}. Use DROP TYPE first, or another name.");
            case RemoveType remove when !catalog.Types.ContainsKey(remove.Name):
                throw new SqlException($"There is no type {remove.Name} to drop. SHOW TYPES lists them.");
        }
    }

    public static SqlException CreateInUseError(string name, IEnumerable<string> readers) =>
        new($"{name} is the input of [{string.Join(", ", readers)}]. Drop those first.");

    private static void CheckRemovable(RemoveSource remove, Catalog catalog)
    {
        var source = catalog.Find(remove.Name);
        if (source.IsTable != remove.IsTable)
        {
            var kind = source.IsTable ? "table" : "stream";
            throw new SqlException($"{remove.Name} is a {kind}. Use DROP {kind.ToUpperInvariant()}.");
        }

        var readers = catalog.Queries.Where(query => query.Sources.Any(input => input.Name == remove.Name));
        var dependents = readers.Select(query => query.Sink.Name).Distinct().Order(StringComparer.Ordinal).ToList();
        dependents.AddRange(catalog.DerivedFrom(remove.Name).Where(catalog.PlainViews.ContainsKey));
        if (dependents.Count > 0)
        {
            throw CreateInUseError(remove.Name, dependents);
        }

        if (remove.DeletesTopic && source.IsReadOnly)
        {
            throw new SqlException(
                $"{remove.Name} was created as a read-only SOURCE, so its topic stays. Leave out DELETE TOPIC.");
        }
    }

    private static void CheckStartable(AddQuery add, Catalog catalog)
    {
        if (add.CreatesSink)
        {
            catalog.MayCreate(add.Sink.Name, add.Sink.IsTable, add.OrReplace, ifNotExists: false);
            Replacement.Check(catalog, add);
        }

        CheckSourcesUnchanged(add, catalog);
        catalog.CheckBindings(add.View?.Query);
        ViewCreation.CheckTopicIsNotShared(add.Sink, catalog);
    }

    /// <summary>
    /// Checks that the sources still have the columns that the query was planned for. Otherwise values would be written
    /// to the wrong columns.
    /// </summary>
    /// <exception cref="SqlException">Another statement has changed a source meanwhile.</exception>
    private static void CheckSourcesUnchanged(AddQuery add, Catalog catalog)
    {
        foreach (var (name, schema) in add.Expected ?? new Dictionary<string, string>())
        {
            var source = catalog.Find(name);
            var hasTakenName = catalog.MovedTopics.Contains(source.Topic)
                && add.Logs?.ContainsKey(source.Topic) == false;
            if (hasTakenName)
            {
                throw Catalog.CreateConflictError(name);
            }

            var currentSchema = source.Schema;
            if (currentSchema != schema)
            {
                throw new SqlException(
                    $"{name} was changed by another statement at the same time. It had the columns {schema}, and has {currentSchema}. "
                        + "Run the statement again.");
            }
        }
    }
}
