using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>
/// Chooses the dialect of a statement that may start a persistent query. PostgreSQL's CREATE TABLE … AS has
/// PostgreSQL's meaning, unless it works in ksqlDB's dialect and needs it. Other statements are read as over HTTP.
/// </summary>
internal sealed class DefinitionDialect(ClientSession session)
{
    private const string PostgresNotice =
        "The table is not a copy: it stays current, also when rows of its source tables change or are deleted. "
            + $"For a copy, {UnsupportedFeatures.CopyAdvice}. This table takes no writes or ALTER, and DROP TABLE "
            + "deletes its topic, if that is new. Its query is in PostgreSQL's dialect. "
            + DialectNotices.HowToGetKsql;

    private const string ReplacementNotice =
        "The table is in PostgreSQL's dialect, so it was computed again from what its sources hold now. "
            + "Its earlier topic is deleted after a minute, if SQL has created it.";

    private readonly Engine _engine = session.Node.Engine;
    private readonly SessionNames _names = new(session);
    private readonly string? _dialect = session.Setting(DialectSetting.Name);

    /// <param name="text">One statement.</param>
    /// <exception cref="SqlException">It has a syntax error, or needs a dialect that the session excludes.</exception>
    public DialectChoice<Statement> Choose(string text)
    {
        if (_dialect == DialectSetting.Ksql)
        {
            return AddViewNotice(ParseAsOverHttp(text));
        }

        if (Validation.FindError(() => PostgresViews.Instance.ReadTableAs(text)) is { } postgresError)
        {
            return ChooseForOtherStatement(text, postgresError);
        }

        var table = PostgresViews.Instance.ReadTableAs(text);
        if (table.Properties.ContainsKey(CreateView.DialectOption))
        {
            return new(table);
        }

        if (table.OrReplace
            && session.Draft.Catalog.Sources.GetValueOrDefault(_names.GetCreatedName(table)) is { } replaced)
        {
            return ChooseForReplacement(table, replaced);
        }

        return _dialect == DialectSetting.Postgres ? new(WithDialectOption(table)) : ChooseForNewTable(table);
    }

    private static CreateView WithDialectOption(CreateView table) =>
        TableOptions.Add(table, CreateView.DialectOption, DialectSetting.Postgres);

    /// <returns>Why the statement's query is in ksqlDB's dialect; null if it has no query, or that is not so.</returns>
    private static string? FindKsqlSyntax(Statement statement) => statement switch
    {
        CreateView { Query.IsPostgres: true } => null,
        InsertInto => "INSERT with EMIT CHANGES is ksqlDB's statement",
        CreateAs { IsTable: false } or CreateView { IsTable: false } => "CREATE STREAM is ksqlDB's statement",
        CreateAs { OrReplace: true } => "CREATE OR REPLACE TABLE is ksqlDB's statement",
        CreateAs { Properties.Count: > 0 } or CreateView { Properties.Count: > 0 } => "WITH has ksqlDB's options",
        CreateAs or CreateView => DialectNotices.KsqlSyntax,
        _ => null,
    };

    private DialectChoice<Statement> ChooseForOtherStatement(string text, SqlException postgresError)
    {
        if (Validation.FindError(() => ParseAsOverHttp(text)) is { } error)
        {
            // The parser that got further knows better what is wrong.
            throw postgresError.Position > error.Position ? postgresError : error;
        }

        return AddSyntaxNotice(ParseAsOverHttp(text));
    }

    private DialectChoice<Statement> AddSyntaxNotice(Statement statement)
    {
        if (FindKsqlSyntax(statement) is not { } reason)
        {
            return AddViewNotice(statement);
        }

        if (_dialect == DialectSetting.Postgres)
        {
            throw DialectNotices.CreateKsqlRefusedError(reason);
        }

        return new(statement, DialectNotices.DescribeKsql(reason));
    }

    /// <summary>One cast gives a statement of ksqlDB PostgreSQL's dialect, and so changes its joins.</summary>
    private DialectChoice<Statement> AddViewNotice(Statement statement)
    {
        if (statement is CreateView { Query.IsPostgres: true, IsMaterializedView: false, IsPostgresTable: false } view
            && _dialect != DialectSetting.Postgres)
        {
            return new(statement, Api.ViewWarnings.Describe(view.Query));
        }

        return new(statement);
    }

    /// <summary>A table keeps its dialect.</summary>
    private DialectChoice<Statement> ChooseForReplacement(CreateView table, Source replaced)
    {
        var isNamedAsInKsql = replaced.Name == table.Name && table.Schema is null;
        if (!replaced.IsPostgresTable && isNamedAsInKsql)
        {
            return AddSyntaxNotice(ParseAsOverHttp(table.Text));
        }

        var keyFormat = replaced.KeyFormat == "KAFKA" ? replaced.KeyFormat : "JSON";
        var postgres = TableOptions.AddFormats(WithDialectOption(table), keyFormat, replaced.ValueFormat, session);
        return new(postgres, ReplacementNotice);
    }

    private DialectChoice<Statement> ChooseForNewTable(CreateView table)
    {
        var postgres = WithDialectOption(table);
        if (NeedsPostgres(table))
        {
            return new(postgres, PostgresNotice);
        }

        var overHttp = ParseAsOverHttp(table.Text);
        if (table.Properties.Count > 0)
        {
            return AddSyntaxNotice(overHttp);
        }

        if (FindKsqlSyntax(overHttp) is null || Validation.FindPlanError(overHttp, session) is not null)
        {
            return new(postgres, PostgresNotice);
        }

        if (table.OrReplace)
        {
            return AddSyntaxNotice(overHttp);
        }

        if (overHttp is CreateAs create && RunsOnKsqlPlanner(create))
        {
            postgres = WithInheritedFormats(postgres, _engine.Find(create.Query.From.Name));
        }

        if (FindNeedForKsql(postgres) is { } reason)
        {
            return new(overHttp, DialectNotices.DescribeKsql(reason));
        }

        return new(postgres, PostgresNotice);
    }

    /// <summary>ksqlDB's dialect has no transactions, schemas or plain views, and lacks some syntax.</summary>
    private bool NeedsPostgres(CreateView table) => session.IsInBlock
        || _names.GetCreatedName(table) != table.Name
        || _names.NeedsExpansion(PgParser.ParseSelect(table.Query.Text))
        || Validation.FindError(() => ParseAsOverHttp(table.Text)) is not null;

    private bool RunsOnKsqlPlanner(CreateAs create) =>
        ViewRouting.FindPlannerLimitation(create.Query, _engine.Catalog, _engine.Functions, isPush: false) is null;

    private string? FindNeedForKsql(CreateView table)
    {
        if (Validation.FindPlanError(table, session) is { } error)
        {
            return DialectNotices.ToReason(error);
        }

        return Validation.FindKsqlName(PostgresViews.Instance.Parse(table.Query.Text), _engine.Functions);
    }

    /// <summary>ksqlDB's planner gives a result the formats of its first source. Consumers rely on that.</summary>
    private CreateView WithInheritedFormats(CreateView table, Source from)
    {
        var keyFormat = QueryCreation.GetInheritedKeyFormat(from, _engine.Settings.With(session.Settings.OfQueries));
        return TableOptions.AddFormats(table, keyFormat, RowFormat.GetInherited(from.ValueFormat), session);
    }

    private Statement ParseAsOverHttp(string text)
    {
        if (_engine.Parse(text) is not [var statement])
        {
            throw SqlError.Of(SqlError.SyntaxError, "in ksqlDB's dialect, this text is not one statement");
        }

        return statement;
    }
}
