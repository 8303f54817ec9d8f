using System.Globalization;
using System.Text;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// Parses push queries. Parameter values are inlined as literals, because a push query outlives the statement that
/// bound them.
/// </summary>
internal static class PushTexts
{
    /// <summary>
    /// Parses a push query and chooses its dialect. The PostgreSQL dialect is used if the query has syntax that ksqlDB
    /// does not support. It is also used if the query reads a materialized view and is valid PostgreSQL, so that the
    /// view's columns keep their PostgreSQL types. Otherwise the ksqlDB dialect is used.
    /// </summary>
    /// <exception cref="SqlException">The text is no push query, or a parameter has no value.</exception>
    public static Select Read(string text, ClientSession session, PgContext context)
    {
        var engine = session.Node.Engine;
        var select = ParsePushQuery(SubstituteParameters(text, _ => "NULL"));
        var query = ViewRouter.Convert(select).View!;
        if (!query.IsPostgres && !ReadsView(query, context) && !NeedsExpansion(query, session))
        {
            return ParsePushQuery(BindKsqlParameters(text, context.Parameters));
        }

        var bound = SubstituteParameters(text, number => FormatPostgresLiteral(number, context));
        query = ViewRouter.Convert(select with { View = null, Text = bound }).View! with { IsPostgres = true };
        return select with
        {
            View = ViewCommands.WithSessionSettings(query, session),
            HasExactTypes = true,
            Text = bound,
        };

        Select ParsePushQuery(string push)
        {
            if (engine.Parse(push) is not [Select { Expression: null } parsed])
            {
                throw SqlError.Of(SqlError.SyntaxError, "EMIT belongs to a SELECT");
            }

            return parsed;
        }
    }

    /// <exception cref="SqlException">
    /// A parameter has no value, or stands where ksqlDB's dialect takes no literal.
    /// </exception>
    private static string BindKsqlParameters(string text, PgParameters parameters)
    {
        var placeholders = PgLexer.Read(text).FindAll(token => token.Kind == TokenKind.Parameter);
        var marked = text.ToCharArray();
        foreach (var placeholder in placeholders)
        {
            "?".PadRight(placeholder.End - placeholder.Start).CopyTo(marked.AsSpan(placeholder.Start));
        }

        // Prevent SQL injection. The dialects tokenize quotes and comments differently, so a placeholder could lie
        // inside a ksqlDB quote or comment, from which its value could escape. Require both lexers to find the same
        // placeholders.
        var ksqlPositions = Lexer.Read(new string(marked)).Where(token => token.Is("?")).Select(token => token.Start);
        if (!ksqlPositions.SequenceEqual(placeholders.Select(placeholder => placeholder.Start)))
        {
            throw SqlError.Of(
                SqlError.SyntaxError,
                "the parameters of a query with EMIT must be $1, $2 and so on, outside of quotes");
        }

        return SubstituteParameters(text, number =>
        {
            var type = parameters.TypeOf(number) ?? parameters.Infer(number, SqlType.String);
            return FormatKsqlLiteral(type, parameters.ValueOf(number));
        });
    }

    /// <summary>Whether the query names a plain view, or a relation that only the search path finds.</summary>
    private static bool NeedsExpansion(ViewQuery query, ClientSession session)
    {
        var catalog = session.Node.Engine.Catalog;
        var names = new PgRelationNames(catalog, session.Setting("search_path")!);
        var tokens = PgLexer.Read(query.Text);
        return tokens.Zip(tokens.Skip(1))
            .Where(pair => pair.First.Is("FROM") || pair.First.Is("JOIN"))
            .Select(pair => names.Find(QualifiedName.FromStored(null, pair.Second.Text)))
            .OfType<string>()
            .Any(name => catalog.PlainViews.ContainsKey(name) || catalog.FindSchemaOf(name) is not null);
    }

    private static bool ReadsView(ViewQuery query, PgContext context)
    {
        try
        {
            return PgParser.ParseSelect(query.Text).Relations
                .Any(relation => relation.Schema is null
                    && context.Catalog.FindSource(PgSchemas.Public, relation.Name)?.View is not null);
        }
        catch (SqlException e) when (e.State != SqlError.OutOfMemory)
        {
            // The query uses ksqlDB-only syntax, such as WINDOW TUMBLING.
            return false;
        }
    }

    private static string FormatPostgresLiteral(int number, PgContext context)
    {
        var type = context.Parameters.TypeOf(number) ?? context.Parameters.Infer(number, SqlType.String);
        var value = context.Parameters.ValueOf(number);
        var text = value is null ? "NULL" : QuoteLiteral(PgText.Format(value, type, context));
        // A string literal has no cast, so that its type is inferred from the expression around it.
        return type == SqlType.String ? $"({text})" : $"CAST({text} AS {PgTypes.Display(type)})";
    }

    private static string SubstituteParameters(string text, Func<int, string> formatLiteral)
    {
        var bound = new StringBuilder();
        var end = 0;
        foreach (var placeholder in PgLexer.Scan(text).Where(token => token.Kind == TokenKind.Parameter))
        {
            if (!ushort.TryParse(placeholder.Text, CultureInfo.InvariantCulture, out var number) || number <= 0)
            {
                throw SqlError.Of(SqlError.UndefinedParameter, $"there is no parameter ${placeholder.Text}");
            }

            bound.Append(text, end, placeholder.Start - end).Append(' ').Append(formatLiteral(number)).Append(' ');
            if (bound.Length > PostgresListener.Limits.MaxBodyBytes)
            {
                throw SqlError.Of(
                    SqlError.ProgramLimitExceeded,
                    $"with its parameters, a query may have {PostgresListener.Limits.MaxBodyBytes} characters");
            }

            end = placeholder.End;
        }

        return bound.Append(text, end, text.Length - end).ToString();
    }

    private static string FormatKsqlLiteral(SqlType type, object? value)
    {
        var cast = PgTypes.NameOf(type) switch
        {
            "text" or "varchar" or "bpchar" or "name" or "uuid" => SqlType.String,
            "int2" => SqlType.Integer,
            "float4" => SqlType.Double,
            "timestamptz" => SqlType.Timestamp,
            "int4" or "int8" or "float8" or "bool" or "date" or "timestamp" => type,
            _ => throw SqlError.Of(
                SqlError.FeatureNotSupported, $"a query with EMIT takes no parameter of type {PgTypes.Display(type)}"),
        };
        if (value is PreciseTime)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "a query with EMIT takes times in whole milliseconds");
        }

        var text = value is null ? "NULL" : QuoteLiteral(Values.TextOf(value, cast));
        return $"CAST({text} AS {cast})";
    }

    private static string QuoteLiteral(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
}
