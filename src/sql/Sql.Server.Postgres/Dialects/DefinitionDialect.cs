using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>
/// Chooses the dialect of a statement that may start a persistent query. PostgreSQL's CREATE TABLE … AS has
/// PostgreSQL's meaning, unless it works in ksqlDB's dialect and needs it. Other statements are read as over HTTP.
/// </summary>
internal sealed class DefinitionDialect(ClientSession session)
{
    private const string PostgresNotice =
        "The table has the rows that its query gives in PostgreSQL's dialect, and stays current. It takes no "
            + $"INSERT, ALTER or OR REPLACE. {DialectNotices.HowToGetKsql}";

    private readonly Engine _engine = session.Node.Engine;
    private readonly string? _dialect = session.Setting(DialectSetting.Name);

    /// <param name="text">One statement.</param>
    /// <exception cref="SqlException">It has a syntax error, or needs a dialect that the session excludes.</exception>
    public DialectChoice<Statement> Choose(string text)
    {
        if (_dialect == DialectSetting.Ksql)
        {
            return new(ParseAsOverHttp(text));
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

        if (_dialect == DialectSetting.Postgres)
        {
            return new(WithDialectOption(table));
        }

        return ChooseForTableAs(table);
    }

    /// <summary>Whether PostgreSQL's CREATE TABLE … AS made the source. DROP TABLE then deletes its topic.</summary>
    public static bool IsPostgresTable(Source? source) =>
        source is { IsMaintained: true, View: null } && ViewRouter.HasDialectOption(source.Text);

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

        var statement = ParseAsOverHttp(text);
        if (statement is DropSource { IsTable: true } drop
            && IsPostgresTable(_engine.Catalog.Sources.GetValueOrDefault(drop.Name)))
        {
            // As in PostgreSQL, the rows go with the table. A later table of this name could not reuse the topic.
            return new(drop with { DeletesTopic = true });
        }

        return AddSyntaxNotice(statement);
    }

    private DialectChoice<Statement> AddSyntaxNotice(Statement statement)
    {
        if (FindKsqlSyntax(statement) is not { } reason)
        {
            return new(statement);
        }

        if (_dialect == DialectSetting.Postgres)
        {
            throw DialectNotices.CreateKsqlRefusedError(reason);
        }

        return new(statement, DialectNotices.DescribeKsql(reason));
    }

    private DialectChoice<Statement> ChooseForTableAs(CreateView table)
    {
        var postgres = WithDialectOption(table);
        if (Validation.FindError(() => ParseAsOverHttp(table.Text)) is not null)
        {
            return new(postgres, PostgresNotice);
        }

        var overHttp = ParseAsOverHttp(table.Text);
        if (table.Properties.Count > 0)
        {
            return AddSyntaxNotice(overHttp);
        }

        if (FindKsqlSyntax(overHttp) is null || FindPlanError(overHttp) is not null)
        {
            return new(postgres, PostgresNotice);
        }

        postgres = WithInheritedFormat(postgres, overHttp);
        if (FindNeedForKsql(postgres) is { } reason)
        {
            return new(overHttp, DialectNotices.DescribeKsql(reason));
        }

        return new(postgres, PostgresNotice);
    }

    private string? FindNeedForKsql(CreateView table)
    {
        if (FindPlanError(table) is { } error)
        {
            return DialectNotices.ToReason(error);
        }

        return Validation.FindKsqlName(PostgresViews.Instance.Parse(table.Query.Text), _engine.Functions);
    }

    /// <summary>ksqlDB's planner gives a result the value format of its first source. Consumers rely on that.</summary>
    private CreateView WithInheritedFormat(CreateView table, Statement overHttp)
    {
        if (overHttp is not CreateAs create
            || ViewRouting.FindPlannerLimitation(create.Query, _engine.Catalog, _engine.Functions, isPush: false)
                is not null)
        {
            return table;
        }

        var format = Formats.RowFormat.GetInherited(_engine.Find(create.Query.From.Name).ValueFormat);
        return format == "JSON" ? table : TableOptions.Add(table, "VALUE_FORMAT", format);
    }

    private SqlException? FindPlanError(Statement statement)
    {
        var settings = _engine.Settings.With(session.Settings.OfQueries);
        return Validation.FindError(
            () => QueryResponses.Explain(statement.Text, statement, _engine.Catalog, settings, session.Node.Schemas));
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
