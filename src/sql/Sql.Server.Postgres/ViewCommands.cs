using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Postgres.Definitions;
using Milena.Sql.Server.Running;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>A statement about a materialized view, or a <see cref="Definition"/>.</summary>
internal sealed record ViewCommand(Statement Statement, string Tag) : PgStatement;

/// <param name="Text">The text after EXPLAIN: a query, a statement that contains a query, or a query ID.</param>
internal sealed record ExplainPlan(string Text) : PgStatement
{
    public static IReadOnlyList<ResultColumn> Columns { get; } = [new("QUERY PLAN", SqlType.String)];
}

/// <summary>Runs statements about continuous queries, with a session's time zone, search path and rights.</summary>
internal sealed class ViewCommands(ClientSession session)
{
    /// <returns>Null if the statement is neither EXPLAIN nor a <see cref="ViewCommand"/>.</returns>
    /// <exception cref="SqlException">It has a syntax error, or is not supported.</exception>
    public static PgStatement? Read(string text, List<Token> tokens)
    {
        if (tokens is not [var first, var second, _, ..])
        {
            return null;
        }

        if (first.Is("EXPLAIN"))
        {
            var thirdBeginsQuery = tokens[2].Is("SELECT") || tokens[2].Is("WITH") || tokens[2].Is("(");
            var hasOptionList = second.Is("(") && !thirdBeginsQuery;
            var hasOptions = second.Is("ANALYZE") || second.Is("VERBOSE") || hasOptionList;
            if (hasOptions)
            {
                throw SqlError.Of(SqlError.FeatureNotSupported, "EXPLAIN takes no options");
            }

            return new ExplainPlan(text[second.Start..]);
        }

        var isDefinition = first.Is("CREATE") || first.Is("DROP") || first.Is("ALTER");
        if (isDefinition && DefinitionParser.Read(text) is { } definition)
        {
            return new ViewCommand(definition, definition.Tag);
        }

        if (!IsViewStatement(tokens))
        {
            return null;
        }

        return new ViewCommand(ViewStatementParser.Read(text), $"{first.Text} MATERIALIZED VIEW");
    }

    public static ViewQuery WithSessionSettings(ViewQuery query, ClientSession session) =>
        query with
        {
            TimeZone = session.Setting(SessionSettings.TimeZone)!,
            SearchPath = session.Setting("search_path")!,
        };

    /// <summary>Runs a statement of either dialect, and sends its message and warnings as notices.</summary>
    public Task SubmitAsync(Statement statement, Output output, CancellationToken cancellation) =>
        new DefinitionRunner(session, output, cancellation).RunAsync(WithSessionSettings(statement));

    /// <summary>
    /// Returns the output lines of EXPLAIN. For a query without EMIT, they show the plan it would have as a
    /// materialized view, followed by the key index lookups it would use as a pull query.
    /// </summary>
    public async Task<IAsyncEnumerable<object?[]>> ExplainAsync(ExplainPlan explain, PgContext context)
    {
        IReadOnlyList<string> lookups = [];

        // Two tokens are just a query ID and the end token.
        if (PgLexer.Read(explain.Text).Count > 2 && StatementReader.Read(explain.Text) is PgStatement.Pull pull)
        {
            await ((PgCatalog)context.Catalog).LoadAsync(pull.Select);
            lookups = await ServiceThreads.Run(
                () => session.Node.ExplainLookupsAsync(
                    ((PgCatalog)context.Catalog).Expand(pull.Select),
                    new PgDialect(context),
                    session.Settings.OfQueries,
                    session.Rights,
                    context.Cancellation),
                context.Cancellation);
        }

        IEnumerable<string> steps;
        try
        {
            steps = await DescribePlanStepsAsync(explain, context);
        }
        catch (SqlException e) when (lookups.Count > 0)
        {
            steps = [$"Not possible as a view: {e.Message}"];
        }

        return steps.Concat(lookups.Select(line => $"As a pull query: {line}"))
            .Select(line => new object?[] { line })
            .ToAsyncEnumerable();
    }

    private async Task<IEnumerable<string>> DescribePlanStepsAsync(ExplainPlan explain, PgContext context)
    {
        var statement = ParseExplain(explain.Text, context);
        var settings = new Session(session.Settings.OfQueries.ToDictionary(), []);
        // Planning may block on a lookup in the schema registry.
        var response = await ServiceThreads.Run(
            () => session.Node.RespondAsync(statement, settings, session.Rights, context.Cancellation),
            context.Cancellation);
        return ((QueryDescriptionEntity)response!).QueryDescription.ExecutionPlan.Split(
            '\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Replace("\t", " ", StringComparison.Ordinal));
    }

    private Explain ParseExplain(string text, PgContext context)
    {
        if (PgLexer.Read(text) is [{ Kind: TokenKind.Word or TokenKind.QuotedName } queryId, _])
        {
            return new Explain(queryId.Text, null);
        }

        var statement = StatementReader.Read(text) switch
        {
            PgStatement.Pull pull => new CreateView(
                "$EXPLAINED",
                IsTable: null,
                IfNotExists: false,
                new Dictionary<string, object?>(),
                new ViewQuery(pull.Select.Text, IsPostgres: true)),
            PgStatement.Push push => new Dialects.PushDialect(session, context).Choose(push.Text).Statement,
            PgStatement.Define define => new Dialects.DefinitionDialect(session).Choose(define.Text).Statement,
            ViewCommand command => command.Statement,
            _ => throw SqlError.Of(
                SqlError.FeatureNotSupported, "EXPLAIN takes a query, a CREATE that has one, or the id of a query"),
        };
        return new Explain(null, WithSessionSettings(statement));
    }

    private static bool IsViewStatement(List<Token> tokens)
    {
        var isCreateOrReplace = tokens.Count >= 4 && tokens[0].Is("CREATE") && tokens[1].Is("OR");
        if (isCreateOrReplace)
        {
            return tokens[3].Is("MATERIALIZED");
        }

        return tokens[1].Is("MATERIALIZED")
            && tokens[0] is { Kind: TokenKind.Word, Text: "CREATE" or "DROP" or "REFRESH" or "ALTER" };
    }

    /// <summary>
    /// Applies the session's settings to CREATE MATERIALIZED VIEW. A time zone other than UTC is also written into the
    /// statement's WITH clause, so that the text creates the same view in any session.
    /// </summary>
    private Statement WithSessionSettings(Statement statement)
    {
        if (statement is not CreateView { Query.IsPostgres: true } view)
        {
            return statement;
        }

        view = view with { Query = WithSessionSettings(view.Query, session) };
        if (ReferenceEquals(session.Zone, TimeZoneInfo.Utc) || view.Properties.ContainsKey(ViewProperties.TimeZone))
        {
            return view;
        }

        var last = ScanTokensBeforeQuery(view.Text).Last();
        var option = $"time_zone = '{view.Query.TimeZone.Replace("'", "''", StringComparison.Ordinal)}'";
        if (view.Properties.Count > 0)
        {
            // The last token is the parenthesis that closes the WITH clause.
            return view with { Text = view.Text.Insert(last.Start, $", {option}") };
        }

        return view with { Text = view.Text.Insert(last.End, $" WITH ({option})") };
    }

    /// <summary>The tokens before the first AS that is outside of parentheses.</summary>
    private static IEnumerable<Token> ScanTokensBeforeQuery(string text)
    {
        var depth = 0;
        foreach (var token in PgLexer.Scan(text))
        {
            if (token.Is("("))
            {
                depth++;
            }
            else if (token.Is(")"))
            {
                depth--;
            }
            else if (depth <= 0 && token.Is("AS"))
            {
                yield break;
            }

            yield return token;
        }
    }
}
