using Milena.Sql.Binding;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.Postgres.PullQueries;
using Milena.Sql.Server.Entities;
using Milena.Sql.Views;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>Checks whether a statement is valid in a dialect, without running it.</summary>
internal static class Validation
{
    /// <summary>The calls that PostgreSQL's dialect compiles as syntax, and so does not list as functions.</summary>
    private static readonly string[] SpecialForms = ["COALESCE", "GREATEST", "LEAST", "NULLIF", "MOD"];

    /// <summary>Parses or plans a statement, with a budget that is released at once.</summary>
    /// <returns>Why the statement is invalid; null if it is valid.</returns>
    public static SqlException? FindError(Action validate)
    {
        using var budget = StatementBudget.Begin(StatementBudget.Current?.Cancellation ?? default);
        try
        {
            validate();
            return null;
        }
        catch (SqlException e) when (!FailureClassifier.IsTransient(e) && e.State != SqlError.OutOfMemory)
        {
            return e;
        }
    }

    /// <summary>Plans a statement that starts a persistent query, as the session would run it.</summary>
    /// <inheritdoc cref="FindError" path="/returns"/>
    public static SqlException? FindPlanError(Statement statement, ClientSession session)
    {
        if (statement is CreateView { IsPostgresTable: true } table)
        {
            statement = table with
            {
                Name = new SessionNames(session).GetCreatedName(table),
                Query = ViewCommands.WithSessionSettings(table.Query, session),
            };
        }

        var node = session.Node;
        var settings = node.Engine.Settings.With(session.Settings.OfQueries);
        var catalog = session.Draft.Catalog;
        statement = new DefaultTopics(catalog, settings, host: null).Assign(statement);
        return FindError(() => QueryResponses.Explain(statement.Text, statement, catalog, settings, node.Schemas));
    }

    /// <summary>Looks for a function or system column that PostgreSQL itself does not have.</summary>
    /// <param name="query">The query as PostgreSQL's dialect parses it.</param>
    /// <returns>The reason why the query is meant for ksqlDB's dialect; null if it has no such name.</returns>
    public static string? FindKsqlName(QueryExpression query, FunctionCatalog functions)
    {
        foreach (var part in QueryParts.Of(query))
        {
            if (part is Call call && IsOnlyInKsql(call.Name, functions))
            {
                return $"PostgreSQL has no function {call.Name.ToLowerInvariant()}";
            }

            if (part is ColumnReference { Name: "rowtime" or "windowstart" or "windowend" } column)
            {
                return $"PostgreSQL has no system column {column.Name}";
            }
        }

        return null;
    }

    private static bool IsOnlyInKsql(string function, FunctionCatalog functions)
    {
        var isInPostgres =
            PgFunctions.All.Has(function) || PgAggregates.Has(function) || SpecialForms.Contains(function);
        return !isInPostgres && functions.Has(function);
    }
}
