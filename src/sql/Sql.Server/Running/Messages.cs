using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Running;

/// <summary>The messages that users get for applied statements.</summary>
internal static class Messages
{
    /// <param name="before">The catalog before the change.</param>
    /// <param name="query">The query that the change started, if any.</param>
    public static string DescribeChange(Change change, Catalog before, Plan? query) => change switch
    {
        AddQuery { Sink.View: not null } add =>
            $"Created materialized view {add.Sink.Name}, which the query {query!.Id} keeps current",
        AddQuery => $"Created query with ID {query!.Id}",
        AddSource { Source.IsTable: true } => "Table created",
        AddSource => "Stream created",
        RemoveSource remove => $"Source `{remove.Name}` (topic: {before.Find(remove.Name).Topic}) was dropped.",
        EndQuery => "Query terminated.",
        PauseOrResume { IsPaused: true } => "Query paused.",
        PauseOrResume => "Query resumed.",
        AlterColumns { Source.IsTable: true } alter => $"Table {alter.Source.Name} altered.",
        AlterColumns alter => $"Stream {alter.Source.Name} altered.",
        ChangeSetting setting =>
            $"System property '{setting.Name}' was set to '{Redactor.GetDisplayValue(setting.Name, setting.Value)}'.",
        AddType add => $"Type '{add.Name}' created as {add.Type}",
        RemoveType remove => $"Dropped type '{remove.Name}'",
        EditCatalog or RecoverQuery => "Statement executed",
    };

    /// <summary>
    /// Returns the warnings of a new view, or a warning if an INSERT INTO creates a cycle. As in ksqlDB, a cycle is
    /// still accepted.
    /// </summary>
    /// <returns>Null if there is no warning.</returns>
    public static string? FindWarning(Change change, Catalog before)
    {
        if (change is AddSource source)
        {
            return source.Warning;
        }

        if (change is AddQuery { PlannedView.View: { } view })
        {
            var warnings = view.Warnings.Concat(new ViewConsistency(before).FindWarnings(view)).ToList();
            return warnings.Count > 0 ? string.Join('\n', warnings) : null;
        }

        if (change is not AddQuery { CreatesSink: false } insert)
        {
            return null;
        }

        var sourceNames = insert.Planned!.From.Sources.Select(source => source.Name);
        if (before.FindLoop(insert.Sink.Name, [.. sourceNames]) is not { } loop)
        {
            return null;
        }

        return $"Records go round in a loop, {string.Join(" -> ", loop)}, until a WHERE stops them. "
            + $"If none does, the topics grow without an end: TERMINATE {insert.Id};";
    }

    /// <summary>The message for a statement that had nothing to change.</summary>
    public static string DescribeNoChange(Statement statement, Catalog catalog) => statement switch
    {
        CreateSource create => FormatAlreadyExists(create.Name, create.IsTable, catalog),
        CreateAs create => FormatAlreadyExists(create.Name, create.IsTable, catalog),
        CreateView create => FormatAlreadyExists(create.Name, create.IsTable ?? true, catalog),
        DropSource drop => $"Source `{drop.Name}` does not exist.",
        DropType drop => $"Type '{drop.Name}' does not exist",
        CreateType create => $"Type '{create.Name}' already exists as {catalog.Types[create.Name]}",
        _ => "Nothing was changed.",
    };

    // Keep the prefix "Cannot add": ksqlDB's Java client uses it to recognize the warning of IF NOT EXISTS.
    private static string FormatAlreadyExists(string name, bool isTable, Catalog catalog) =>
        $"Cannot add {(isTable ? "table" : "stream")} `{name}`: it already exists as a {catalog.Find(name).Kind}, which stays as it is.";
}
