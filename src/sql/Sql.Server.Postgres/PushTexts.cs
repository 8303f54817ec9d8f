using System.Globalization;
using System.Text;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>Reads push queries. They outlive their statement's parameters, whose values therefore become literals.</summary>
internal static class PushTexts
{
    /// <summary>
    /// The query is in PostgreSQL's dialect if it has syntax that ksqlDB's lacks. So is one that reads a materialized view, if this dialect reads
    /// it: the view's rows then have the types of its query.
    /// </summary>
    /// <exception cref="SqlException">The text is no push query, or a parameter has no value.</exception>
    public static Select Read(string text, ClientSession session, PgContext context)
    {
        var engine = session.Node.Engine;
        var select = Parse(Substitute(text, _ => "NULL"));
        var query = ViewRouter.Convert(select).View!;
        if (!query.IsPostgres && !ReadsView(query, context))
        {
            return Parse(Bound(text, context.Parameters));
        }

        var bound = Substitute(text, number => PostgresLiteralOf(number, context));
        query = ViewRouter.Convert(select with { View = null, Text = bound }).View! with { IsPostgres = true };
        return select with { View = ViewCommands.InSession(query, session), HasExactTypes = true, Text = bound };

        Select Parse(string push)
        {
            if (engine.Parse(push) is not [Select { Expression: null } one])
            {
                throw SqlError.Of(SqlError.SyntaxError, "EMIT belongs to a SELECT");
            }

            return one;
        }
    }

    /// <exception cref="SqlException">A parameter has no value, or stands where ksqlDB's dialect takes no literal.</exception>
    private static string Bound(string text, PgParameters parameters)
    {
        var places = PgLexer.Read(text).FindAll(token => token.Kind == TokenKind.Parameter);
        var marked = text.ToCharArray();
        foreach (var place in places)
        {
            "?".PadRight(place.End - place.Start).CopyTo(marked.AsSpan(place.Start));
        }

        // The dialects differ in quotes and comments. A value within one of these could end it, and be read as SQL.
        if (!Lexer.Read(new string(marked)).Where(token => token.Is("?")).Select(token => token.Start)
            .SequenceEqual(places.Select(place => place.Start)))
        {
            throw SqlError.Of(SqlError.SyntaxError, "the parameters of a query with EMIT must be $1, $2 and so on, outside of quotes");
        }

        return Substitute(
            text, number => LiteralOf(parameters.TypeOf(number) ?? parameters.Infer(number, SqlType.String), parameters.ValueOf(number)));
    }

    private static bool ReadsView(ViewQuery query, PgContext context)
    {
        try
        {
            return PgParser.ParseSelect(query.Text).Relations
                .Any(relation => relation.Schema is null && context.Catalog.FindSource(PgSchemas.Public, relation.Name)?.View is not null);
        }
        catch (SqlException e) when (e.State != SqlError.OutOfMemory)
        {
            // The query has syntax of ksqlDB's own, such as WINDOW TUMBLING.
            return false;
        }
    }

    private static string PostgresLiteralOf(int number, PgContext context)
    {
        var type = context.Parameters.TypeOf(number) ?? context.Parameters.Infer(number, SqlType.String);
        var text = context.Parameters.ValueOf(number) is { } value
            ? $"'{PgText.Format(value, type, context).Replace("'", "''", StringComparison.Ordinal)}'"
            : "NULL";
        // A text gets the type that its place asks for.
        return type == SqlType.String ? $"({text})" : $"CAST({text} AS {PgTypes.Display(type)})";
    }

    private static string Substitute(string text, Func<int, string> literalOf)
    {
        var bound = new StringBuilder();
        var end = 0;
        foreach (var place in PgLexer.Scan(text).Where(token => token.Kind == TokenKind.Parameter))
        {
            if (!ushort.TryParse(place.Text, CultureInfo.InvariantCulture, out var read) || read <= 0)
            {
                throw SqlError.Of(SqlError.UndefinedParameter, $"there is no parameter ${place.Text}");
            }

            var number = read;
            bound.Append(text, end, place.Start - end).Append(' ').Append(literalOf(number)).Append(' ');
            if (bound.Length > PostgresListener.Limits.MaxBodyBytes)
            {
                throw SqlError.Of(
                    SqlError.ProgramLimitExceeded, $"with its parameters, a query may have {PostgresListener.Limits.MaxBodyBytes} characters");
            }

            end = place.End;
        }

        return bound.Append(text, end, text.Length - end).ToString();
    }

    private static string LiteralOf(SqlType type, object? value)
    {
        var cast = PgTypes.NameOf(type) switch
        {
            "text" or "varchar" or "bpchar" or "name" or "uuid" => SqlType.String,
            "int2" => SqlType.Integer,
            "float4" => SqlType.Double,
            "timestamptz" => SqlType.Timestamp,
            "int4" or "int8" or "float8" or "bool" or "date" or "timestamp" => type,
            _ => throw SqlError.Of(SqlError.FeatureNotSupported, $"a query with EMIT takes no parameter of type {PgTypes.Display(type)}"),
        };
        var text = value is PreciseTime ? throw SqlError.Of(SqlError.FeatureNotSupported, "a query with EMIT takes times in whole milliseconds")
            : value is null ? "NULL"
            : $"'{Values.TextOf(value, cast).Replace("'", "''", StringComparison.Ordinal)}'";
        return $"CAST({text} AS {cast})";
    }
}
