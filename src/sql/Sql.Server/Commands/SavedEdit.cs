using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Definitions;

namespace Milena.Sql.Server.Commands;

/// <summary>A <see cref="CatalogEdit"/> in a <see cref="SavedPlan"/>.</summary>
/// <param name="Kind">table, columns, view, rename, drop, schema or drop-schema.</param>
/// <param name="Identity">For "columns", the earlier columns of the table.</param>
internal sealed record SavedEdit(
    string Kind,
    string Name,
    string? Identity = null,
    string? NewName = null,
    bool DeletesTopic = false,
    Guid? TopicId = null,
    SavedTable? Table = null,
    SavedPlainView? View = null)
{
    public static SavedEdit Of(CatalogEdit edit) => edit switch
    {
        AddTable add => new("table", add.Name, Table: SavedTable.Of(add.Table)),
        ExtendTable extend => new("columns", extend.Name, extend.EarlierColumns, Table: SavedTable.Of(extend.Table)),
        AddPlainView add => new("view", add.Name, add.View.Id, View: SavedPlainView.Of(add.View)),
        RenameRelation rename => new("rename", rename.Name, rename.Identity, rename.NewName),
        RemoveRelation remove =>
            new("drop", remove.Name, remove.Identity, DeletesTopic: remove.DeletesTopic, TopicId: remove.TopicId),
        AddSchema add => new("schema", add.Name),
        RemoveSchema remove => new("drop-schema", remove.Name),
    };

    public static List<SavedColumn> SaveColumns(IEnumerable<Column> columns) =>
        [.. columns.Select(column => new SavedColumn(column.Name, SavedViewQuery.FormatType(column.Type)))];

    public static List<Column> ParseColumns(IEnumerable<SavedColumn> columns) =>
        [.. columns.Select(column => new Column(column.Name, SavedViewQuery.ParseType(column.Type)))];

    /// <exception cref="LaterVersionException">The kind is unknown.</exception>
    public CatalogEdit ToEdit() => Kind switch
    {
        "table" => new AddTable(Table!.ToSource(Name)),
        "columns" => new ExtendTable(Table!.ToSource(Name), Identity!),
        "view" => new AddPlainView(View!.ToView(Name, Identity!)),
        "rename" => new RenameRelation(Name, Identity!, NewName!),
        "drop" => new RemoveRelation(Name, Identity!, DeletesTopic) { TopicId = TopicId },
        "schema" => new AddSchema(Name),
        "drop-schema" => new RemoveSchema(Name),
        _ => throw new LaterVersionException(Kind),
    };
}

/// <summary>A table of PostgreSQL's CREATE TABLE. Its columns have their exact types.</summary>
internal sealed record SavedTable(
    string Statement,
    string Topic,
    string KeyFormat,
    IReadOnlyList<SavedColumn> Keys,
    IReadOnlyList<SavedColumn> Values,
    TableDefinition Definition)
{
    public static SavedTable Of(Source table) => new(
        table.Text,
        table.Topic,
        table.KeyFormat,
        SavedEdit.SaveColumns(table.Exact!.Keys),
        SavedEdit.SaveColumns(table.Exact.Values),
        table.Definition!);

    public Source ToSource(string name) => TableBuilder.Build(
        new Source(name, IsTable: true, Topic, [], []) { KeyFormat = KeyFormat, Text = Statement },
        SavedEdit.ParseColumns(Keys),
        SavedEdit.ParseColumns(Values),
        Definition);
}

/// <summary>A <see cref="PlainView"/> without its name and id.</summary>
internal sealed record SavedPlainView(
    string Query,
    IReadOnlyList<NameBinding> Bindings,
    IReadOnlyList<SavedColumn> Columns,
    IReadOnlyList<string> Topics,
    string? Owner = null)
{
    public static SavedPlainView Of(PlainView view) =>
        new(view.Query.Text, view.Query.Bindings!, SavedEdit.SaveColumns(view.Columns), view.Topics, view.Owner);

    public PlainView ToView(string name, string id)
    {
        var query = new ViewQuery(Query, IsPostgres: true) { Bindings = Bindings };
        return new PlainView(name, id, query, SavedEdit.ParseColumns(Columns), Topics, Owner);
    }
}
