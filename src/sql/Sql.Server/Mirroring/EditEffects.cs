using Milena.Sql.Execution;

namespace Milena.Sql.Server.Mirroring;

/// <summary>How a mirror sees the definitions of a transaction on PostgreSQL's port.</summary>
internal static class EditEffects
{
    /// <summary>Lists what the transaction does to each object. A rename drops one name and adds another.</summary>
    public static IEnumerable<Effect> List(EditCatalog change) => change.Edits.SelectMany<CatalogEdit, Effect>(
        edit => edit switch
        {
            AddTable add => [new(add.Name, add.Table.Topic, change, [])],
            ExtendTable extend => [new(extend.Name, extend.Table.Topic, change, [])],
            AddPlainView add => [new(add.Name, null, change, [.. add.View.InputNames])],
            RenameRelation rename =>
                [CreateRemoval(rename.Name, rename.Identity), new(rename.NewName, rename.Identity, change, [])],
            RemoveRelation remove => [CreateRemoval(remove.Name, remove.Identity)],
            RemoveSchema remove => [CreateRemoval($"schema {remove.Name}", topic: null)],
            AddSchema add => [new($"schema {add.Name}", null, change, [])],
        });

    /// <summary>The mirror, and not a copied statement, decides when a topic is deleted.</summary>
    public static EditCatalog KeepTopics(EditCatalog change) => change with
    {
        Edits =
        [
            .. change.Edits.Select(
                edit => edit is RemoveRelation remove ? remove with { DeletesTopic = false, TopicId = null } : edit),
        ],
    };

    private static Effect CreateRemoval(string name, string? topic) =>
        new(name, topic, new RemoveSource(name, IsTable: true, DeletesTopic: false), []);
}
