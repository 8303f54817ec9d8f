using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Definitions;

/// <summary>Reads the statements about tables, plain views and schemas. This part handles all but columns.</summary>
internal sealed partial class DefinitionParser : PgParser
{
    private static readonly string[] UnsupportedObjects =
    [
        "DATABASE", "DOMAIN", "EXTENSION", "FOREIGN", "FUNCTION", "INDEX", "POLICY", "PROCEDURE", "RECURSIVE", "ROLE",
        "RULE", "SEQUENCE", "TEMP", "TEMPORARY", "TRIGGER", "UNIQUE", "UNLOGGED", "USER",
    ];

    private DefinitionParser(string text)
        : base(text)
    {
    }

    /// <param name="text">One statement.</param>
    /// <returns>Null for a statement in ksqlDB's dialect, and for one with a query that is kept current.</returns>
    /// <exception cref="SqlException">It has a syntax error, or is not supported.</exception>
    public static Definition? Read(string text)
    {
        var parser = new DefinitionParser(text);
        var start = parser.Current.Start;
        if (parser.HasKsqlSyntax() || parser.ParseDefinition() is not { } definition)
        {
            return null;
        }

        definition.Text = parser.GetTextFrom(start);
        parser.ExpectEnd();
        return definition;
    }

    private bool HasKsqlSyntax()
    {
        var hasBackticks = Tokens.Exists(token => token.Kind == TokenKind.Symbol && token.Text.Contains('`'));
        return hasBackticks
            || Tokens.Zip(Tokens.Skip(1)).Any(pair => pair.First.Is("DELETE") && pair.Second.Is("TOPIC"));
    }

    private Definition? ParseDefinition()
    {
        var verb = Take().Text;
        var orReplace = verb == "CREATE" && TryTake("OR", "REPLACE");
        if (Array.Exists(UnsupportedObjects, Current.Is))
        {
            throw CreateUnsupportedError($"{verb} {Current.Text}");
        }

        if (Current.Is("TYPE") && Peek(3).Is("ENUM") && Peek(4).Is("("))
        {
            throw CreateUnsupportedError("an enum");
        }

        return verb switch
        {
            "CREATE" when TryTake("VIEW") => ParseCreateView(orReplace),
            _ when orReplace => null,
            "CREATE" when TryTake("TABLE") => IsPlainTable() ? ParseCreateTable() : null,
            "CREATE" when TryTake("SCHEMA") => ParseCreateSchema(),
            "DROP" when TryTake("SCHEMA") => ParseDropSchemas(),
            "DROP" => ParseDrop(),
            "ALTER" when Current.Is("SCHEMA") => throw CreateUnsupportedError("ALTER SCHEMA"),
            "ALTER" => ParseAlter(),
            _ => null,
        };
    }

    private CreatePlainView ParseCreateView(bool orReplace)
    {
        var name = ParseQualifiedName();
        var columns = Current.Is("(") ? ParseList(ParseName) : [];
        if (Current.Is("WITH"))
        {
            throw CreateUnsupportedError("an option of a view");
        }

        Expect("AS");
        var select = ParseSelectStatement();
        if (select.Expression is null)
        {
            throw CreateError(SqlError.FeatureNotSupported, "a view takes no EMIT; add it to the query that reads it");
        }

        if (Current.Is("WITH"))
        {
            throw CreateUnsupportedError("WITH CHECK OPTION");
        }

        return new CreatePlainView(name, orReplace, columns, select.Text);
    }

    private CreateSchema ParseCreateSchema()
    {
        var ifNotExists = TryTake("IF", "NOT", "EXISTS");
        var name = Current.Is("AUTHORIZATION") ? "" : ParseName();
        if (Current.Kind == TokenKind.Word)
        {
            throw CreateUnsupportedError($"{Current.Text} in CREATE SCHEMA");
        }

        return new CreateSchema(name, ifNotExists);
    }

    private DropSchemas ParseDropSchemas()
    {
        var ifExists = TryTake("IF", "EXISTS");
        return new DropSchemas(ReadSeparated(ParseName), ifExists, ParseDropBehavior());
    }

    private DropRelations? ParseDrop()
    {
        if (ParseKind() is not var (kind, words))
        {
            return null;
        }

        var ifExists = TryTake("IF", "EXISTS");
        var names = ReadSeparated(ParseQualifiedName);
        return new DropRelations($"DROP {words}", kind, names, ifExists, ParseDropBehavior());
    }

    /// <returns>Whether the statement has CASCADE.</returns>
    private bool ParseDropBehavior() => !TryTake("RESTRICT") && TryTake("CASCADE");

    private Definition? ParseAlter()
    {
        if (ParseKind() is not var (kind, words))
        {
            return null;
        }

        var tag = $"ALTER {words}";
        var ifExists = TryTake("IF", "EXISTS");
        TryTake("ONLY");
        var name = ParseQualifiedName();
        if (TryTake("RENAME", "TO"))
        {
            return new MoveRelation(tag, kind, name, ifExists, NewSchema: null, ParseName());
        }

        if (TryTake("SET", "SCHEMA"))
        {
            return new MoveRelation(tag, kind, name, ifExists, ParseName(), NewName: null);
        }

        if (kind == RelationKind.Stream)
        {
            return null;
        }

        if (kind == RelationKind.Table && Current.Is("ADD"))
        {
            TokenIndex = Tokens.FindIndex(token => token.Is(";") || token.Kind == TokenKind.End);
            return new AddColumns(name, ifExists);
        }

        var actions = kind == RelationKind.Table
            ? $"ADD COLUMN, RENAME TO and SET SCHEMA; to change a column, {UnsupportedFeatures.CopyAdvice}"
            : "RENAME TO and SET SCHEMA";
        throw CreateError(SqlError.FeatureNotSupported, $"{tag} takes only {actions}");
    }

    private (RelationKind Kind, string Words)? ParseKind()
    {
        if (TryTake("MATERIALIZED", "VIEW"))
        {
            return (RelationKind.MaterializedView, "MATERIALIZED VIEW");
        }

        return Take().Text switch
        {
            "TABLE" => (RelationKind.Table, "TABLE"),
            "STREAM" => (RelationKind.Stream, "STREAM"),
            "VIEW" => (RelationKind.View, "VIEW"),
            _ => null,
        };
    }

    /// <summary>The name of a database is ignored, because there is only one.</summary>
    private QualifiedName ParseQualifiedName() => ReadSeparated(ParseLabel, ".") switch
    {
        [var name] => new QualifiedName(null, name),
        [var schema, var name] => new QualifiedName(schema, name),
        [_, var schema, var name] => new QualifiedName(schema, name),
        _ => throw Wrong(),
    };

    private List<T> ParseList<T>(Func<T> read)
    {
        Expect("(");
        var items = ReadSeparated(read);
        Expect(")");
        return items;
    }
}
