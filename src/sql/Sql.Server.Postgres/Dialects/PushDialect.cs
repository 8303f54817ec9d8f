using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>
/// Chooses the dialect of a push query. It is PostgreSQL's, unless the query works in ksqlDB's and needs it.
/// </summary>
internal sealed class PushDialect(ClientSession session, PgContext context)
{
    private const string PostgresNotice =
        $"The query runs in PostgreSQL's dialect, with its types, names and nulls. {DialectNotices.HowToGetKsql}";

    private readonly Engine _engine = session.Node.Engine;
    private readonly SqlSettings _settings = session.Node.Engine.Settings.With(session.Settings.OfQueries);

    /// <exception cref="SqlException">The text is no push query, or a parameter has no value.</exception>
    public DialectChoice<Select> Choose(string text)
    {
        var unbound = PushTexts.ReadUnbound(text, _engine);
        var query = ViewRouter.Convert(unbound).View!;
        var parsed = unbound.Query.Emits == "FINAL" ? null : TryParsePostgres(query.Text);
        var dialect = session.Setting(DialectSetting.Name);
        if (parsed is null)
        {
            if (dialect == DialectSetting.Postgres)
            {
                throw DialectNotices.CreateKsqlRefusedError(DialectNotices.KsqlSyntax);
            }

            var notice = DialectNotices.DescribeKsql(DialectNotices.KsqlSyntax);
            return new(BindForKsql(text), dialect == DialectSetting.Auto ? notice : null);
        }

        // The columns of a materialized view keep their types only in PostgreSQL's dialect.
        if (dialect == DialectSetting.Postgres || ReadsPostgresRelation(parsed))
        {
            return new(PushTexts.BindForPostgres(text, unbound, session, context));
        }

        if (query.IsPostgres)
        {
            return new(PushTexts.BindForPostgres(text, unbound, session, context), Api.ViewWarnings.Describe(query));
        }

        if (dialect == DialectSetting.Ksql)
        {
            return new(BindForKsql(text));
        }

        var postgres = PushTexts.BindForPostgres(text, unbound, session, context);
        if (FindNeedForKsql(text, postgres, parsed.Expression!) is { } reason)
        {
            return new(BindForKsql(text), DialectNotices.DescribeKsql(reason));
        }

        return new(postgres, PostgresNotice);
    }

    /// <returns>Null if the query is not in PostgreSQL's syntax, as with WINDOW TUMBLING.</returns>
    private static Select? TryParsePostgres(string query) =>
        Validation.FindError(() => PgParser.ParseSelect(query)) is null ? PgParser.ParseSelect(query) : null;

    private Select BindForKsql(string text) => PushTexts.BindForKsql(text, _engine, context.Parameters);

    private bool ReadsPostgresRelation(Select parsed) =>
        ReadsMaterializedView(parsed) || new SessionNames(session).NeedsExpansion(parsed);

    private bool ReadsMaterializedView(Select parsed) => parsed.Relations.Any(
        relation => relation.Schema is null
            && context.Catalog.FindSource(PgSchemas.Public, relation.Name)?.View is not null);

    /// <returns>Why a query that works in ksqlDB's dialect must keep it; null if it need not.</returns>
    private string? FindNeedForKsql(string text, Select postgres, QueryExpression parsed)
    {
        PushPlan? ksqlPlan = null;
        if (Validation.FindError(() => ksqlPlan = PlanQuery(BindForKsql(text))) is not null)
        {
            return null;
        }

        if ((Validation.FindKsqlName(parsed, _settings.Functions) ?? FindNeedForKsqlPlanner(ksqlPlan!)) is { } reason)
        {
            return reason;
        }

        PushPlan? postgresPlan = null;
        if (Validation.FindError(() => postgresPlan = PlanQuery(postgres)) is { } error)
        {
            return DialectNotices.ToReason(error);
        }

        var addsRowDiff = postgresPlan!.HasRowDiff && !ksqlPlan!.HasRowDiff;
        return addsRowDiff ? "its result has no leading key, so PostgreSQL's would add the column rowdiff" : null;
    }

    private string? FindNeedForKsqlPlanner(PushPlan ksqlPlan)
    {
        if (ksqlPlan.IsView || !ksqlPlan.Sources.Any(source => source.IsTable))
        {
            return null;
        }

        if (!ksqlPlan.Sources[0].IsTable)
        {
            return "its join looks up a table for each record of a stream";
        }

        var skipsCurrentRows = QueryOptions.BeginsAtEnd(ksqlPlan.Sources[0], _settings);
        return skipsCurrentRows ? "auto.offset.reset makes it read a table from its end" : null;
    }

    private PushPlan PlanQuery(Select select) => PushPlan.Of(select, _engine.Catalog, _settings.Functions);
}
