using Milena.Sql.Formats;

namespace Milena.Sql.Execution;

/// <summary>
/// Gives a relation another name or schema. Its topic stays, and so its query and its readers continue undisturbed.
/// </summary>
/// <param name="Identity">See <see cref="Catalog.FindIdentity"/>.</param>
internal sealed record RenameRelation(string Name, string Identity, string NewName) : CatalogEdit(Name)
{
    public override Catalog ApplyTo(Catalog catalog)
    {
        catalog.CheckIdentity(Name, Identity);
        catalog.CheckNameIsFree(NewName);
        var topic = catalog.Sources.GetValueOrDefault(Name)?.Topic;
        return catalog with
        {
            Sources = catalog.Sources.Values.Select(RenameSource).ToDictionary(source => source.Name),
            PlainViews = catalog.PlainViews.Values.Select(RenameInView).ToDictionary(view => view.Name),
            MadeOf = catalog.MadeOf.ToDictionary(pair => MapName(pair.Key), pair => MapNames(pair.Value)),
            Queries = [.. catalog.Queries.Select(RenameInQuery)],
            MovedTopics = topic is null ? catalog.MovedTopics : catalog.MovedTopics.Add(topic),
        };
    }

    private string MapName(string name) => name == Name ? NewName : name;

    private IReadOnlyCollection<string> MapNames(IEnumerable<string> names) => [.. names.Select(MapName)];

    private Source RenameSource(Source source)
    {
        if (source.Name != Name)
        {
            return source;
        }

        // The record name of an Avro key comes from the source's name. Another schema would change the keys' bytes.
        var keySchema = source.KeySchema;
        if (source.KeyFormat == "AVRO" && keySchema.Name is null)
        {
            keySchema = keySchema with { Name = KsqlAvroSchemaWriter.GetKeyRecordName(Name) };
        }

        var isStaged = StagedNames.IsStaged(Name);
        return source with
        {
            Name = NewName,
            KeySchema = keySchema,
            IsRenamed = !isStaged,
            IsDroppedWithTopic = source.IsDroppedWithTopic || isStaged,
        };
    }

    private PlainView RenameInView(PlainView view) => view with
    {
        Name = MapName(view.Name),
        Query = view.Query with
        {
            Bindings = [.. view.Query.Bindings!.Select(binding => binding with { Target = MapName(binding.Target) })],
        },
    };

    private Plan RenameInQuery(Plan query)
    {
        var inputs = query.Inputs!;
        if (query.Sink.Name != Name && !inputs.CurrentNames.Values.Contains(Name))
        {
            // A refresh takes another instance of the plan for a restart.
            return query;
        }

        var currentNames = inputs.CurrentNames.ToDictionary(pair => pair.Key, pair => MapName(pair.Value));
        return query with
        {
            Sink = RenameSource(query.Sink),
            Sources = [.. query.Sources.Select(RenameSource)],
            Inputs = inputs with { CurrentNames = currentNames },
        };
    }
}
