using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>A stream, a table or a topic.</summary>
/// <param name="Name">The name by which the query refers to it.</param>
/// <param name="Reader">Defines its columns, and reads it for a pull query.</param>
/// <param name="UsedColumns">The names of all columns that its SELECT uses. Complete once the query is bound.</param>
internal sealed record TableNode(Source Source, string Name, SourceRows Reader, IReadOnlySet<string> UsedColumns)
    : LogicalNode(Reader.Rows.Scope, Reader.Rows.Selectable);

internal sealed record SystemTableNode(string Name, Relation Rows) : LogicalNode(Rows.Scope, Rows.Selectable);

/// <summary>VALUES, a function in FROM, or the one row of a SELECT without FROM.</summary>
internal sealed record ComputedRowsNode(Relation Rows) : LogicalNode(Rows.Scope, Rows.Selectable);

/// <summary>Reads a query of WITH.</summary>
internal sealed record NamedQueryNode(NamedQuery Query) : LogicalNode(Query.Plan.Scope, Query.Plan.Selectable);
