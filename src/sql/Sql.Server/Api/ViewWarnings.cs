using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Api;

/// <summary>Warns a client of ksqlDB's API that its query runs as a view, although it has not asked for one.</summary>
internal static class ViewWarnings
{
    private const string Joins =
        "Its joins follow changes on both sides: they are no lookups, and keep all rows unless they have a window.";

    /// <param name="statement">A statement that was authorized and has succeeded.</param>
    /// <returns>Null if the statement has no query, or it runs as ksqlDB would run it.</returns>
    public static string? Find(Statement statement, Engine engine) => statement switch
    {
        CreateView { IsMaterializedView: false } create => Describe(create.Query),
        Select { View: { } query } => Describe(query),
        CreateAs create => FindForPlannerLimitation(create.Query, engine, isPush: false),
        Select { Expression: null } push => FindForPlannerLimitation(push.Query, engine, isPush: true),
        _ => null,
    };

    public static string Describe(ViewQuery query)
    {
        if (!query.IsPostgres)
        {
            return $"The query runs as a view, because ksqlDB lacks one of its clauses. {Joins}";
        }

        return "The query runs as a view in PostgreSQL's dialect, because ksqlDB's lacks some of its syntax, "
            + $"such as :: or OVER. All of it has PostgreSQL's types, functions and nulls. {Joins}";
    }

    private static string? FindForPlannerLimitation(Query query, Engine engine, bool isPush)
    {
        // Without a join, the view has the rows that the user expects.
        if (query.Joins.Count == 0
            || ViewRouting.FindPlannerLimitation(query, engine.Catalog, engine.Functions, isPush) is not { } reason)
        {
            return null;
        }

        return $"The query runs as a view, because {reason}. {Joins}";
    }
}
