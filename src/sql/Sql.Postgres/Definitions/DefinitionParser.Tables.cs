using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Definitions;

/// <summary>Reads the columns and constraints of tables. A constraint that cannot be enforced is refused.</summary>
internal sealed partial class DefinitionParser
{
    private const string UniqueAdvice = "UNIQUE is not supported: only the primary key is unique";
    private const string ReferenceAdvice = "foreign keys are not supported; leave out the constraint";
    private const string SequenceAdvice =
        "there are no sequences; give the value in INSERT, or use a uuid column with DEFAULT gen_random_uuid()";

    private static readonly string[] SerialTypes =
        ["SERIAL", "SMALLSERIAL", "BIGSERIAL", "SERIAL2", "SERIAL4", "SERIAL8"];

    private static readonly string[] KsqlTypes = ["STRING", "BYTES", "STRUCT", "MAP", "ARRAY"];
    private static readonly string[] ConstraintWords = ["CONSTRAINT", "PRIMARY", "CHECK", "UNIQUE", "FOREIGN"];

    private readonly List<CheckClause> _checks = [];
    private KeyClause? _key;

    /// <summary>Parses the columns of <see cref="AddColumns"/>.</summary>
    /// <exception cref="SqlException">The statement has a syntax error, or is not supported.</exception>
    public static IReadOnlyList<ColumnClause> ReadAddedColumns(AddColumns statement)
    {
        var parser = new DefinitionParser(statement.Text);
        parser.Expect("ALTER", "TABLE");
        parser.TryTake("IF", "EXISTS");
        parser.TryTake("ONLY");
        parser.ParseQualifiedName();
        var columns = parser.ReadSeparated(parser.ParseAddedColumn);
        parser.ExpectEnd();
        return columns;
    }

    /// <summary>Parses the stored text of a default or a check.</summary>
    public static Expression ReadExpression(string text) => new DefinitionParser(text).ParseExpression();

    /// <summary>Whether the table has a list of columns, no query, and no property that only ksqlDB has.</summary>
    private bool IsPlainTable()
    {
        var nameEnd = Current.Is("IF") && Peek().Is("NOT") ? 4 : 1;
        while (Peek(nameEnd).Is("."))
        {
            nameEnd += 2;
        }

        if (!Peek(nameEnd).Is("("))
        {
            return false;
        }

        var tail = Tokens[FindEndOfList(TokenIndex + nameEnd)..];
        var optionNames = tail.Zip(tail.Skip(1)).Where(pair => pair.Second.Is("=")).Select(pair => pair.First);
        return !tail.Exists(token => token.Is("AS"))
            && optionNames.All(name => name.Is("PARTITIONS") || name.Is("REPLICAS"));
    }

    /// <returns>The index of the closing parenthesis, or of the end token.</returns>
    private int FindEndOfList(int opening)
    {
        var depth = 0;
        for (var at = opening; at < Tokens.Count; at++)
        {
            if (Tokens[at].Is("("))
            {
                depth++;
            }
            else if (Tokens[at].Is(")"))
            {
                depth--;
            }

            if (depth == 0)
            {
                return at;
            }
        }

        return Tokens.Count - 1;
    }

    private CreateTable ParseCreateTable()
    {
        var ifNotExists = TryTake("IF", "NOT", "EXISTS");
        var name = ParseQualifiedName();
        var columns = ParseList(ParseTableElement).OfType<ColumnClause>().ToList();
        var options = new Dictionary<string, object?>(StringComparer.OrdinalIgnoreCase);
        foreach (var (option, value) in TryTake("WITH") ? ParseList(ParseOption) : [])
        {
            options[option] = value;
        }

        if (Current.Kind == TokenKind.Word)
        {
            throw CreateUnsupportedError($"{Current.Text} in CREATE TABLE");
        }

        return new CreateTable(name, ifNotExists, columns, _key, _checks, options);
    }

    private (string Name, string Value) ParseOption()
    {
        var name = ParseLabel();
        Expect("=");
        return (name, Take().Text);
    }

    /// <returns>Null for a table constraint.</returns>
    private ColumnClause? ParseTableElement()
    {
        if (Current.Is("LIKE"))
        {
            throw CreateUnsupportedError("LIKE in CREATE TABLE");
        }

        if (!IsAtTableConstraint())
        {
            return ParseColumn();
        }

        var name = TryTake("CONSTRAINT") ? ParseName() : null;
        if (TryTake("PRIMARY", "KEY"))
        {
            SetKey(new KeyClause(name, ParseList(ParseName)));
        }
        else
        {
            ParseOtherConstraint(name);
        }

        if (Current.Kind == TokenKind.Word)
        {
            throw CreateUnsupportedError($"{Current.Text} after a constraint");
        }

        return null;
    }

    private bool IsAtTableConstraint()
    {
        var isExclusion = Current.Is("EXCLUDE") && (Peek().Is("(") || Peek().Is("USING"));
        return isExclusion || Array.Exists(ConstraintWords, Current.Is);
    }

    private ColumnClause ParseAddedColumn()
    {
        const string Advice = "a constraint cannot be added, because the existing rows are not checked";
        if (!TryTake("ADD"))
        {
            throw CreateError(SqlError.FeatureNotSupported, "ADD COLUMN can be combined only with ADD COLUMN");
        }

        if (IsAtTableConstraint())
        {
            throw CreateError(SqlError.FeatureNotSupported, Advice);
        }

        TryTake("COLUMN");
        var ifNotExists = TryTake("IF", "NOT", "EXISTS");
        var column = ParseColumn();
        if (_key is not null || _checks.Count > 0)
        {
            throw CreateError(SqlError.FeatureNotSupported, Advice);
        }

        return column with { IfNotExists = ifNotExists };
    }

    private ColumnClause ParseColumn()
    {
        var name = ParseName();
        if (Array.Exists(SerialTypes, Current.Is))
        {
            throw CreateError(SqlError.FeatureNotSupported, SequenceAdvice);
        }

        if (Array.Exists(KsqlTypes, Current.Is))
        {
            throw CreateError(
                SqlError.UndefinedObject,
                $"{Current.Text} is a type of ksqlDB, whose tables need WITH (KAFKA_TOPIC='…', VALUE_FORMAT='…')");
        }

        var (type, modifier) = ParseTypeWithModifier();
        var column = new ColumnClause(name, type, modifier);
        while (Current.Kind == TokenKind.Word)
        {
            column = ParseColumnConstraint(column);
        }

        return column;
    }

    private ColumnClause ParseColumnConstraint(ColumnClause column)
    {
        var name = TryTake("CONSTRAINT") ? ParseName() : null;
        if (TryTake("NOT", "NULL"))
        {
            return column with { IsRequired = true };
        }

        if (column.Default is null && TryTake("DEFAULT"))
        {
            return column with { Default = ParseExpressionText() };
        }

        if (TryTake("PRIMARY", "KEY"))
        {
            SetKey(new KeyClause(name, [column.Name]));
        }
        else if (!TryTake("NULL"))
        {
            ParseOtherConstraint(name);
        }

        return column;
    }

    private void ParseOtherConstraint(string? name)
    {
        if (TryTake("CHECK", "("))
        {
            _checks.Add(new CheckClause(name, ParseExpressionText()));
            Expect(")");
            return;
        }

        var advice = Current.Text switch
        {
            "UNIQUE" => UniqueAdvice,
            "REFERENCES" or "FOREIGN" => ReferenceAdvice,
            "GENERATED" when Peek(3).Is("(") => "generated columns are not supported; compute the value in a view",
            "GENERATED" => SequenceAdvice,
            "COLLATE" or "COMPRESSION" or "DEFERRABLE" or "EXCLUDE" or "INITIALLY" or "STORAGE" =>
                $"{Current.Text} is not supported",
            _ => throw Wrong(),
        };
        throw CreateError(SqlError.FeatureNotSupported, advice);
    }

    private void SetKey(KeyClause key)
    {
        if (_key is not null)
        {
            throw CreateError(SqlError.InvalidTableDefinition, "a table has only one primary key");
        }

        _key = key;
    }

    private string ParseExpressionText()
    {
        var start = Current.Start;
        ParseExpression();
        return GetTextFrom(start);
    }
}
