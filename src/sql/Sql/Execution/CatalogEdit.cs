namespace Milena.Sql.Execution;

/// <summary>The definitions of one transaction on PostgreSQL's port. All of them are applied, or none.</summary>
internal sealed record EditCatalog(IReadOnlyList<CatalogEdit> Edits) : Change
{
    /// <inheritdoc cref="CatalogEdit.ApplyTo"/>
    public Catalog ApplyTo(Catalog catalog) => Edits.Aggregate(catalog, (edited, edit) => edit.ApplyTo(edited));
}

/// <summary>A step of <see cref="EditCatalog"/>. It has no side effects, so a session can try it on a draft.</summary>
/// <param name="Name">The relation or schema that it is about.</param>
internal closed record CatalogEdit(string Name)
{
    /// <exception cref="SqlException">The catalog does not allow the edit.</exception>
    public abstract Catalog ApplyTo(Catalog catalog);
}

/// <summary>PostgreSQL's CREATE TABLE.</summary>
internal sealed record AddTable(Source Table) : CatalogEdit(Table.Name)
{
    public override Catalog ApplyTo(Catalog catalog)
    {
        catalog.CheckNameIsFree(Name);
        ViewCreation.CheckTopicIsNotShared(Table, catalog);
        return catalog.With(Table);
    }
}

/// <summary>PostgreSQL's ALTER TABLE … ADD COLUMN.</summary>
/// <param name="Table">The table with its new columns.</param>
/// <param name="EarlierColumns">The <see cref="Source.Schema"/> that the columns were added to.</param>
internal sealed record ExtendTable(Source Table, string EarlierColumns) : CatalogEdit(Table.Name)
{
    public override Catalog ApplyTo(Catalog catalog)
    {
        catalog.CheckIdentity(Name, Table.Topic);
        var current = catalog.Find(Name);
        if (current.Schema != EarlierColumns)
        {
            throw Catalog.CreateConflictError(Name);
        }

        return catalog.With(Table with { IsRenamed = current.IsRenamed });
    }
}

internal sealed record AddPlainView(PlainView View) : CatalogEdit(View.Name)
{
    public override Catalog ApplyTo(Catalog catalog)
    {
        catalog.CheckNameIsFree(Name);
        catalog.CheckBindings(View.Query);
        var views = new Dictionary<string, PlainView>(catalog.PlainViews) { [Name] = View };
        return catalog.WithInputs(Name, View.InputNames) with { PlainViews = views };
    }
}

/// <summary>Drops a relation on which nothing depends, and ends the query that writes it.</summary>
/// <param name="Identity">See <see cref="Catalog.FindIdentity"/>.</param>
internal sealed record RemoveRelation(string Name, string Identity, bool DeletesTopic) : CatalogEdit(Name)
{
    /// <summary>The id of the topic to delete; null if it is unknown.</summary>
    public Guid? TopicId { get; init; }

    /// <summary>Whether the statement drops it only because it depends on another relation. Not saved.</summary>
    public bool IsCascaded { get; init; }

    public static RemoveRelation Of(string name, Catalog catalog)
    {
        var deletesTopic = catalog.Sources.GetValueOrDefault(name) is { IsDroppedWithTopic: true };
        return new RemoveRelation(name, catalog.FindIdentity(name)!, deletesTopic);
    }

    public override Catalog ApplyTo(Catalog catalog)
    {
        catalog.CheckIdentity(Name, Identity);
        if (catalog.DerivedFrom(Name) is { Count: > 0 } dependents)
        {
            throw SqlError.Of(
                SqlError.DependentObjectsStillExist,
                $"{Name} is the input of [{string.Join(", ", dependents)}]. Drop those first, or add CASCADE.");
        }

        if (!catalog.Sources.TryGetValue(Name, out var source))
        {
            return catalog with
            {
                PlainViews = catalog.PlainViews.Where(pair => pair.Key != Name).ToDictionary(),
                MadeOf = catalog.MadeOf.Where(pair => pair.Key != Name).ToDictionary(),
            };
        }

        CheckNoInsertUses(catalog);
        var remaining = catalog.Without(source) with
        {
            Queries = [.. catalog.Queries.Where(query => query.Sink.Name != Name)],
        };
        if (!DeletesTopic)
        {
            return remaining;
        }

        CheckTopicIsUnused(source.Topic, remaining);
        return remaining with { MovedTopics = catalog.MovedTopics.Add(source.Topic) };
    }

    private void CheckNoInsertUses(Catalog catalog)
    {
        var ids = catalog.Queries.Where(query => !query.CreatesSink)
            .Where(query => query.Sources.Append(query.Sink).Any(source => source.Name == Name))
            .Select(query => query.Id)
            .ToList();
        if (ids.Count > 0)
        {
            throw SqlError.Of(
                SqlError.DependentObjectsStillExist,
                $"{Name} is in use by the INSERT INTO queries [{string.Join(", ", ids)}]. TERMINATE them first.");
        }
    }

    private void CheckTopicIsUnused(string topic, Catalog catalog)
    {
        var names = catalog.Sources.Values.Where(other => other.Topic == topic).Select(other => other.Name).ToList();
        if (names.Count > 0)
        {
            throw SqlError.Of(
                SqlError.DependentObjectsStillExist,
                $"The topic of {Name} also holds [{string.Join(", ", names)}]. Drop those first.");
        }
    }
}

internal sealed record AddSchema(string Name) : CatalogEdit(Name)
{
    public override Catalog ApplyTo(Catalog catalog)
    {
        if (catalog.Schemas.Contains(Name))
        {
            // Another session was faster. A schema has nothing but its name, so both have what they wanted.
            return catalog;
        }

        var extended = catalog with { Schemas = catalog.Schemas.Add(Name) };
        if (extended.ListRelationsIn(Name) is { Count: > 0 } captured)
        {
            throw SqlError.Of(
                SqlError.DuplicateSchema,
                $"The names [{string.Join(", ", captured)}] would move into the new schema. Rename them first.");
        }

        return extended;
    }
}

internal sealed record RemoveSchema(string Name) : CatalogEdit(Name)
{
    public override Catalog ApplyTo(Catalog catalog)
    {
        if (!catalog.Schemas.Contains(Name))
        {
            throw Catalog.CreateConflictError(Name);
        }

        if (catalog.ListRelationsIn(Name) is { Count: > 0 } members)
        {
            throw SqlError.Of(
                SqlError.DependentObjectsStillExist,
                $"The schema {Name} holds [{string.Join(", ", members)}]. Drop those first, or add CASCADE.");
        }

        return catalog with { Schemas = catalog.Schemas.Remove(Name) };
    }
}
