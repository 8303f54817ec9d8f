using System.Globalization;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres;

/// <summary>Reads CREATE, DROP and REFRESH MATERIALIZED VIEW.</summary>
internal sealed class ViewStatementParser : PgParser
{
    private ViewStatementParser(string text)
        : base(text)
    {
    }

    /// <param name="text">One statement.</param>
    /// <exception cref="SqlException">It has a syntax error, or is not supported.</exception>
    public static Statement Read(string text)
    {
        var parser = new ViewStatementParser(text);
        var start = parser.Current.Start;
        try
        {
            var statement = parser.ReadStatement();
            statement.Text = parser.GetTextFrom(start);
            parser.ExpectEnd();
            return statement;
        }
        catch (SqlException e) when (e.State != SqlError.OutOfMemory && StreamingSyntax.FindAdvice(text) is { } advice)
        {
            throw new SqlException($"{e.Message.TrimEnd('.')}. {advice}", e) { State = e.State, Position = e.Position };
        }
    }

    /// <summary>Reads CREATE TABLE … AS, which has the syntax of CREATE MATERIALIZED VIEW.</summary>
    /// <inheritdoc cref="Read"/>
    public static CreateView ReadTableAs(string text)
    {
        var parser = new ViewStatementParser(text);
        var start = parser.Current.Start;
        parser.Expect("CREATE");
        var orReplace = parser.TryTake("OR", "REPLACE");
        parser.Expect("TABLE");
        var create = parser.ParseCreateView() with { IsPostgresTable = true, OrReplace = orReplace };
        create.Text = parser.GetTextFrom(start);
        parser.ExpectEnd();
        return create;
    }

    private Statement ReadStatement()
    {
        if (Current.Is("ALTER"))
        {
            throw CreateUnsupportedViewError("ALTER MATERIALIZED VIEW needs PostgreSQL's port");
        }

        var verb = Take().Text;
        var orReplace = TryTake("OR", "REPLACE");
        Expect("MATERIALIZED", "VIEW");
        return verb switch
        {
            "CREATE" => ParseCreateView() with { OrReplace = orReplace },
            "DROP" => ParseDropView(),
            _ => ParseRefreshView(),
        };
    }

    private CreateView ParseCreateView()
    {
        var ifNotExists = TryTake("IF", "NOT", "EXISTS");
        var (schema, name) = ParseViewName();
        var columns = Current.Is("(") ? ParseParenthesizedList(ParseName) : [];
        var options = TryTake("WITH") ? ParseParenthesizedList(ParseOption) : [];
        if (Current.Is("USING") || Current.Is("TABLESPACE"))
        {
            throw CreateUnsupportedError(Current.Text);
        }

        var duplicate = options.CountBy(option => option.Key).FirstOrDefault(count => count.Value > 1).Key;
        if (duplicate is not null)
        {
            throw CreateError(SqlError.InvalidParameterValue, $"the option {duplicate} is given twice");
        }

        Expect("AS");
        var select = ParseSelectStatement();
        if (select.Expression is null)
        {
            throw CreateUnsupportedViewError("a materialized view is always kept current; leave out EMIT");
        }

        ParseWithDataClause();
        var properties = new Dictionary<string, object?>(options, StringComparer.OrdinalIgnoreCase);
        return new CreateView(
            name, IsTable: null, ifNotExists, properties, new ViewQuery(select.Text, IsPostgres: true))
        {
            Columns = columns,
            Schema = schema,
        };
    }

    private DropSource ParseDropView()
    {
        var ifExists = TryTake("IF", "EXISTS");
        var (schema, name) = ParseViewName();
        TryTake("RESTRICT");
        if (Current.Is(","))
        {
            throw CreateUnsupportedViewError("a list of names needs PostgreSQL's port; drop them one by one");
        }

        if (Current.Is("CASCADE"))
        {
            throw CreateUnsupportedViewError("CASCADE needs PostgreSQL's port; first drop what reads the view");
        }

        var stored = PgRelationNames.Qualify(schema ?? PgSchemas.Public, name);
        return new DropSource(stored, IsTable: true, ifExists, DeletesTopic: true) { IsView = true };
    }

    private RefreshView ParseRefreshView()
    {
        TryTake("CONCURRENTLY");
        var (schema, name) = ParseViewName();
        ParseWithDataClause();
        var stored = PgRelationNames.Qualify(schema ?? PgSchemas.Public, name);
        return new RefreshView(stored) { IsQualified = schema is not null };
    }

    private void ParseWithDataClause()
    {
        if (!TryTake("WITH", "DATA") && Current.Is("WITH") && Peek().Is("NO"))
        {
            throw CreateUnsupportedViewError(
                "WITH NO DATA is not supported: a materialized view is always kept current");
        }
    }

    private (string? Schema, string Name) ParseViewName()
    {
        var parts = ReadSeparated(ParseLabel, ".");
        if (parts.Count > 3)
        {
            throw Wrong();
        }

        return (parts.Count > 1 ? parts[^2] : null, PostgresViews.ToStoredName(parts[^1]));
    }

    private KeyValuePair<string, object?> ParseOption()
    {
        var name = ParseLabel();
        Expect("=");
        TryTake("INTERVAL");
        var sign = TryTake("-") ? "-" : "";
        var value = sign + (Current.Kind is TokenKind.Text or TokenKind.Integer ? Take().Text : ParseLabel());
        var hasTimeout = name.Equals(ViewProperties.Idle, StringComparison.OrdinalIgnoreCase)
            && !value.Equals("never", StringComparison.OrdinalIgnoreCase);
        if (hasTimeout || name.Equals(ViewProperties.GracePeriod, StringComparison.OrdinalIgnoreCase))
        {
            value = ConvertToKsqlDuration(name, value);
        }

        return new(name, value);
    }

    /// <summary>Converts interval text to the duration syntax of the ksqlDB dialect.</summary>
    private string ConvertToKsqlDuration(string name, string text)
    {
        var interval = Interval.Parse(text);
        if (interval.Months != 0 || interval.Span < 0)
        {
            throw CreateError(
                SqlError.InvalidParameterValue, $"{name} must not be negative, and takes no months or years");
        }

        var (days, micros) = Int128.DivRem(interval.Span, PgTimes.Day);
        return string.Create(CultureInfo.InvariantCulture, $"{days} DAYS {micros / 1000} MILLISECONDS");
    }

    private List<T> ParseParenthesizedList<T>(Func<T> read)
    {
        Expect("(");
        var items = ReadSeparated(read);
        Expect(")");
        return items;
    }

    private SqlException CreateUnsupportedViewError(string message) =>
        CreateError(SqlError.FeatureNotSupported, message);
}
