using System.Globalization;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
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
            statement.Text = parser.TextFrom(start);
            parser.ExpectEnd();
            return statement;
        }
        catch (SqlException e) when (e.State != SqlError.OutOfMemory && StreamingSyntax.FindAdvice(text) is { } advice)
        {
            throw new SqlException($"{e.Message.TrimEnd('.')}. {advice}", e) { State = e.State, Position = e.Position };
        }
    }

    private Statement ReadStatement()
    {
        if (Current.Is("ALTER") || Peek().Is("OR"))
        {
            throw Unsupported("a materialized view cannot be altered or replaced; drop it, and create it again");
        }

        var verb = Take().Text;
        Expect("MATERIALIZED", "VIEW");
        return verb switch
        {
            "CREATE" => Create(),
            "DROP" => Drop(),
            _ => Refresh(),
        };
    }

    private CreateView Create()
    {
        var ifNotExists = TryTake("IF", "NOT", "EXISTS");
        var name = ViewName();
        var columns = Current.Is("(") ? Enclosed(Name) : [];
        var options = TryTake("WITH") ? Enclosed(Option) : [];
        if (Current.Is("USING") || Current.Is("TABLESPACE"))
        {
            throw Missing(Current.Text);
        }

        var duplicate = options.CountBy(option => option.Key).FirstOrDefault(count => count.Value > 1).Key;
        if (duplicate is not null)
        {
            throw Rejected(SqlError.InvalidParameterValue, $"the option {duplicate} is given twice");
        }

        Expect("AS");
        var select = Selection();
        if (select.Expression is null)
        {
            throw Unsupported("a materialized view is always kept current; leave out EMIT");
        }

        Data();
        var properties = new Dictionary<string, object?>(options, StringComparer.OrdinalIgnoreCase);
        return new CreateView(name, IsTable: null, ifNotExists, properties, new ViewQuery(select.Text, IsPostgres: true)) { Columns = columns };
    }

    private DropSource Drop()
    {
        var ifExists = TryTake("IF", "EXISTS");
        var name = ViewName();
        TryTake("RESTRICT");
        if (Current.Is(","))
        {
            throw Unsupported("one statement drops one materialized view");
        }

        if (Current.Is("CASCADE"))
        {
            throw Unsupported("CASCADE is not supported; first drop what reads the view");
        }

        return new DropSource(name, IsTable: true, ifExists, DeletesTopic: true) { IsView = true };
    }

    private RefreshView Refresh()
    {
        TryTake("CONCURRENTLY");
        var name = ViewName();
        Data();
        return new RefreshView(name);
    }

    private void Data()
    {
        if (!TryTake("WITH", "DATA") && Current.Is("WITH") && Peek().Is("NO"))
        {
            throw Unsupported("WITH NO DATA is not supported: a materialized view is always kept current");
        }
    }

    private string ViewName()
    {
        var parts = List(Label, ".");
        if (parts is not ([_] or [PgSchemas.Public, _] or [_, PgSchemas.Public, _]))
        {
            throw Rejected(SqlError.InvalidSchemaName, $"materialized views are in the schema {PgSchemas.Public}");
        }

        return PostgresViews.StoredName(parts[^1]);
    }

    private KeyValuePair<string, object?> Option()
    {
        var name = Label();
        Expect("=");
        TryTake("INTERVAL");
        var sign = TryTake("-") ? "-" : "";
        var value = sign + (Current.Kind is TokenKind.Text or TokenKind.Integer ? Take().Text : Label());
        if (name.Equals(ViewProperties.GracePeriod, StringComparison.OrdinalIgnoreCase))
        {
            value = DurationOf(value);
        }

        return new(name, value);
    }

    /// <summary>An interval as ksqlDB's dialect writes durations.</summary>
    private string DurationOf(string text)
    {
        var interval = Interval.Parse(text);
        if (interval.Months != 0 || interval.Span < 0)
        {
            throw Rejected(SqlError.InvalidParameterValue, "grace_period must not be negative, and takes no months or years");
        }

        var (days, micros) = Int128.DivRem(interval.Span, PgTimes.Day);
        return string.Create(CultureInfo.InvariantCulture, $"{days} DAYS {micros / 1000} MILLISECONDS");
    }

    private List<T> Enclosed<T>(Func<T> read)
    {
        Expect("(");
        var items = List(read);
        Expect(")");
        return items;
    }

    private SqlException Unsupported(string message) => Rejected(SqlError.FeatureNotSupported, message);
}
