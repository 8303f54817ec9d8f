using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Platform.Text;
using Milena.Sql.Dialects;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Parsing;

/// <summary>
/// Parses statements, with a fallback for those that <see cref="Parser"/> rejects because they use syntax that only
/// the view planner supports.
/// </summary>
/// <remarks>
/// The query of a CREATE TABLE, CREATE STREAM or EMIT CHANGES statement is treated as ksqlDB's dialect if it parses as
/// a pull query, and as PostgreSQL's dialect otherwise. Statements that <see cref="Parser"/> accepts never reach the
/// fallback, so their meaning is unaffected, unless they have <see cref="CreateView.DialectOption"/>. The "head" of a
/// CREATE statement is its text up to and including AS.
/// </remarks>
/// <param name="postgres">Null if only ksqlDB's dialect is available.</param>
internal sealed partial class ViewRouter(IReadOnlyDictionary<string, SqlType> types, IPostgresViews? postgres)
{
    /// <inheritdoc cref="Parser.Parse"/>
    public IReadOnlyList<Statement> Parse(string text)
    {
        if (TryParseKsql(text, out var error) is { } statements)
        {
            return statements.ConvertAll(ApplyDialectOption);
        }

        var parts = StatementTexts.Split(text);
        if (parts.Count == 1)
        {
            return [ReadViewStatement(text, error!) ?? throw error!];
        }

        statements = [];
        var hasViews = false;
        foreach (var part in parts)
        {
            if (TryParseKsql(part, out var partError) is { } ksqlStatements)
            {
                statements.AddRange(ksqlStatements.Select(ApplyDialectOption));
                continue;
            }

            if (ReadViewStatement(part, partError!) is not { } viewStatement)
            {
                // Prefer the original error, whose position refers to the whole text, unless that error was caused by
                // an earlier, valid view statement.
                throw hasViews ? partError! : error!;
            }

            statements.Add(viewStatement);
            hasViews = true;
        }

        if (!hasViews)
        {
            throw error!;
        }

        return statements;
    }

    /// <summary>Converts a CREATE … AS statement into the equivalent statement for the view planner.</summary>
    /// <exception cref="SqlException">The statement has OR REPLACE.</exception>
    public static CreateView ToViewStatement(CreateAs create)
    {
        var (query, _) = ExtractQuery(create.Text, FindEndOfHead(create.Text));
        return BuildCreateView(create, new ViewQuery(query.Trim(), IsPostgres: false), create.Text);
    }

    /// <summary>Converts a push query into the equivalent query for the view planner.</summary>
    public static Select Convert(Select push)
    {
        if (push.View is not null)
        {
            return push;
        }

        var (query, _) = ExtractQuery(push.Text, 0);
        return push with { View = new ViewQuery(query.Trim(), IsPostgres: false) };
    }

    /// <summary>Whether the WITH clause of a CREATE … AS statement names a dialect.</summary>
    private static bool HasDialectOption(string text)
    {
        var head = Lexer.Read(text[..FindEndOfHead(text)]);
        return head.Zip(head.Skip(1)).Any(pair => pair.First.Is(CreateView.DialectOption) && pair.Second.Is("="));
    }

    private static CreateView BuildCreateView(CreateAs head, ViewQuery query, string text)
    {
        if (head.OrReplace)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                $"CREATE OR REPLACE does not take this query, because its state could not be kept. Drop {head.Name} with DELETE TOPIC, and create it "
                    + "without OR REPLACE.");
        }

        return new CreateView(head.Name, head.IsTable, head.IfNotExists, head.Properties, query) { Text = text };
    }

    /// <returns>The position after the AS of a CREATE statement; 0 if there is no AS.</returns>
    private static int FindEndOfHead(string text)
    {
        var depth = 0;
        foreach (var token in Lexer.Scan(text))
        {
            if (token.Is("("))
            {
                depth++;
            }
            else if (token.Is(")"))
            {
                depth--;
            }
            else if (depth == 0 && token.Is("AS"))
            {
                return token.End;
            }
        }

        return 0;
    }

    /// <summary>
    /// Returns the query between a statement's head and its EMIT clause. The head is replaced with spaces rather than
    /// removed, so that error positions still refer to the original text.
    /// </summary>
    private static (string Query, Match Emit) ExtractQuery(string text, int start)
    {
        var code = Comments.Sql.Blank(text).TrimEnd().TrimEnd(';').TrimEnd();
        var emit = Emit().Match(code);
        var end = emit.Success ? code.AsSpan(0, emit.Index).TrimEnd().Length : code.Length;
        return (BlankPrefix(text, start)[..Math.Max(start, end)], emit);
    }

    private static string BlankPrefix(string text, int end) =>
        string.Create(text.Length, (text, end), static (blanked, state) =>
        {
            for (var i = 0; i < blanked.Length; i++)
            {
                blanked[i] = i < state.end && state.text[i] != '\n' ? ' ' : state.text[i];
            }
        });

    private Statement ApplyDialectOption(Statement statement) => statement switch
    {
        Explain { Explained: { } explained } explain => explain with { Explained = ApplyDialectOption(explained) },
        CreateAs { IsTable: true } when postgres is not null && HasDialectOption(statement.Text) =>
            postgres.ReadTableAs(statement.Text),
        _ => statement,
    };

    private List<Statement>? TryParseKsql(string text, out SqlException? error)
    {
        try
        {
            error = null;
            return Parser.Parse(text, types);
        }
        catch (SqlException e) when (e.State != SqlError.OutOfMemory)
        {
            error = e;
            return null;
        }
    }

    /// <param name="error">Why <see cref="Parser"/> has refused the statement.</param>
    /// <returns>Null if the caller should report that error.</returns>
    private Statement? ReadViewStatement(string text, SqlException error)
    {
        StatementBudget.Step(4 * Sizes.Of(text));
        var code = Comments.Sql.Blank(text).TrimEnd().TrimEnd(';').TrimEnd();
        var start = Start().Match(code);
        var statementText = text[start.Groups["start"].Index..code.Length];
        if (start.Groups["explain"] is { Success: true } explain)
        {
            var explained = ReadViewStatement(BlankPrefix(text, explain.Index + explain.Length), error);
            return explained is null ? null : new Explain(null, explained) { Text = statementText };
        }

        if (start.Groups["view"].Success)
        {
            return postgres?.ReadStatement(text);
        }

        if (start.Groups["create"].Success)
        {
            return ReadCreate(text, statementText, error);
        }

        return start.Groups["select"].Success ? ReadPushQuery(text, statementText, error) : null;
    }

    private CreateView? ReadCreate(string text, string statementText, SqlException error)
    {
        if (HasDialectOption(text))
        {
            return postgres?.ReadTableAs(text);
        }

        var end = FindEndOfHead(text);
        // A placeholder query lets ksqlDB's parser read the head alone.
        if (TryParseKsql($"{text[..end]} SELECT * FROM t", out _) is not [CreateAs head])
        {
            return null;
        }

        var (query, emit) = ExtractQuery(text, end);
        if (ReadQuery(query, emit, error) is not { } view)
        {
            return null;
        }

        if (emit.Groups["limit"].Success)
        {
            throw new SqlException("The query of CREATE … AS has no end, so it takes no LIMIT behind EMIT CHANGES.");
        }

        return BuildCreateView(head, view, statementText);
    }

    private Select? ReadPushQuery(string text, string statementText, SqlException error)
    {
        var (query, emit) = ExtractQuery(text, 0);
        if (!emit.Success || ReadQuery(query, emit, error) is not { } view)
        {
            return null;
        }

        var limitGroup = emit.Groups["limit"];
        int? limit = limitGroup.Success ? int.Parse(limitGroup.ValueSpan, CultureInfo.InvariantCulture) : null;
        var placeholder = QueryPlanner.SelectStar with { Emits = "CHANGES", Limit = limit };
        return new Select(placeholder) { View = view, Text = statementText };
    }

    private ViewQuery? ReadQuery(string text, Match emit, SqlException error)
    {
        var statements = TryParseKsql(text, out var pullError);
        var pullQuery = statements is [Select select] ? select.Expression : null;
        var query = pullQuery ?? ReadPostgres(text, pullError);
        if (query is null)
        {
            // The original error may only say that persistent queries lack some clause, which would hide the real
            // mistake later in the query. Report the pull query parser's error instead.
            if (error.State == SqlError.FeatureNotSupported && pullError is not null)
            {
                throw pullError;
            }

            return null;
        }

        if (IsKsqlMistake(query))
        {
            return null;
        }

        var hasLimit = query.Limit is not null || query.LimitValue is not null;
        if (hasLimit && query.OrderBy.Count == 0)
        {
            // An original error without a position already complains about this LIMIT. One with a position means that
            // the parser stopped at an earlier token.
            if (error.Position is not null)
            {
                throw new SqlException("A query that has no end takes no LIMIT without ORDER BY.");
            }

            return null;
        }

        if (emit.Groups["final"].Success)
        {
            throw new SqlException("EMIT FINAL works only with one SELECT that has WINDOW and GROUP BY.");
        }

        if (!hasLimit && query.OrderBy.Count > 0 && query.Branches[0].First.DistinctOn.Count == 0)
        {
            throw UnsupportedSql.CreateOrderWithoutLimitError();
        }

        return new ViewQuery(text.Trim(), IsPostgres: pullError is not null);
    }

    /// <summary>Whether the query is a mistake in ksqlDB's dialect rather than syntax for the view planner.</summary>
    private static bool IsKsqlMistake(QueryExpression query)
    {
        if (query is not { With: [], OrderBy: [], Branches: [var branch] })
        {
            return false;
        }

        var isParenthesized = branch is { Nested.Branches.Count: 1 };
        var lacksFrom = branch is { Select.From.IsNone: true };
        // PostgreSQL's dialect parses EMIT without CHANGES as a table alias.
        var hasIncompleteEmit = branch is { Select.From.Alias: "emit" };
        return isParenthesized || lacksFrom || hasIncompleteEmit;
    }

    /// <returns>Null if the error in ksqlDB's dialect is the more helpful one.</returns>
    private QueryExpression? ReadPostgres(string text, SqlException? error)
    {
        if (error is null)
        {
            return null;
        }

        // A misused reserved word or an oversized number is a user error in ksqlDB's dialect. On its own, it must not
        // switch the query to PostgreSQL's semantics.
        var isInvalidToken = error.State is SqlError.ReservedName or SqlError.NumericValueOutOfRange;
        if (isInvalidToken && !UnsupportedSql.ContainsConstruct(Lexer.Read(text)))
        {
            return null;
        }

        try
        {
            return postgres?.Parse(text);
        }
        catch (SqlException e) when (e.State != SqlError.OutOfMemory)
        {
            // Report PostgreSQL's error if its parser got further, or if the query is clearly in that dialect.
            if (e.Position > error.Position || OnlyPostgres().IsMatch(text))
            {
                throw new SqlException($"{e.Message}.{IPostgresViews.Hint}", e)
                {
                    State = e.State,
                    Position = e.Position,
                };
            }

            return null;
        }
    }

    /// <summary>Classifies a statement by its first keywords. The group "start" marks where it begins.</summary>
    [GeneratedRegex(
        @"^\s*(?<start>)(?:(?<explain>EXPLAIN)\b(?!\s*EXPLAIN)|(?<view>(?:CREATE(?:\s+OR\s+REPLACE)?|DROP|REFRESH|ALTER)\s+MATERIALIZED\b)"
            + @"|(?<create>CREATE\b)|(?<select>SELECT\b|WITH\b|\())?",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Start();

    /// <summary>Matches a trailing EMIT CHANGES or EMIT FINAL, with an optional LIMIT.</summary>
    [GeneratedRegex(
        @"\bEMIT\s+(?:CHANGES|(?<final>FINAL))(?:\s+LIMIT\s+(?<limit>[0-9]{1,9}))?\z",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Emit();

    /// <summary>Matches a call followed by OVER or FILTER, which only PostgreSQL's dialect supports.</summary>
    [GeneratedRegex(@"\)\s*(?:OVER|FILTER)\s*\(", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex OnlyPostgres();
}
