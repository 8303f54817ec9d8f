using Milena.Sql.Parsing;
using Milena.Sql.Server.Postgres.Writes;

namespace Milena.Sql.Server.Postgres;

/// <summary>Parses INSERT, UPDATE, DELETE and TRUNCATE.</summary>
internal sealed partial class StatementReader
{
    private static readonly string[] QueryKeywords = ["SELECT", "WITH", "VALUES", "TABLE", "("];

    /// <returns>Null, with no token taken, unless INSERT, UPDATE or DELETE comes next, perhaps after WITH.</returns>
    private Modification? TryReadModification()
    {
        var mayFollowWith = Current.Is("WITH") && Tokens.Exists(IsModificationKeyword);
        if (!mayFollowWith && !IsModificationKeyword(Current))
        {
            return null;
        }

        if (mayFollowWith && Enumerable.Range(2, Tokens.Count - 2).Any(BeginsNamedModification))
        {
            throw CreateUnsupportedError("INSERT, UPDATE or DELETE within WITH");
        }

        var start = TokenIndex;
        var with = ParseLeadingWith();
        if (IsModificationKeyword(Current))
        {
            return ReadModification(with);
        }

        // The three words are not reserved, so a query may have them as names.
        TokenIndex = start;
        return null;
    }

    private static bool IsModificationKeyword(Token token) =>
        token.Is("INSERT") || token.Is("UPDATE") || token.Is("DELETE");

    private bool BeginsNamedModification(int at) => IsModificationKeyword(Tokens[at])
        && Tokens[at - 1].Is("(")
        && (Tokens[at - 2].Is("AS") || Tokens[at - 2].Is("MATERIALIZED"));

    private Modification ReadModification(QueryExpression with)
    {
        Modification statement = ExpectOneOf("INSERT", "UPDATE", "DELETE") switch
        {
            "INSERT" => ReadInsert(),
            "UPDATE" => ReadUpdate(),
            _ => ReadDelete(),
        };
        var returned = TryTake("RETURNING") ? ReadSeparated(ParseSelectItem) : [];
        return statement with { With = with, Returned = returned, Relations = NamedRelations };
    }

    private Insert ReadInsert()
    {
        Expect("INTO");
        var target = ReadRelationName();
        if (TryTake("AS"))
        {
            target = target with { Alias = ParseName() };
        }

        var beginsQuery = Array.Exists(QueryKeywords, Peek().Is) && !Peek(2).Is(",") && !Peek(2).Is(")");
        var columns = beginsQuery ? [] : ReadListInParentheses(ParseName);
        Insert insert;
        if (columns.Count == 0 && TryTake("DEFAULT", "VALUES"))
        {
            insert = new Insert(target, columns, Rows: [[]], Query: null);
        }
        else if (TryTake("VALUES"))
        {
            insert = new Insert(target, columns, ReadSeparated(ReadValueRow), Query: null);
        }
        else
        {
            insert = new Insert(target, columns, Rows: [], ParseEmbeddedQuery());
        }

        return TryTake("ON", "CONFLICT") ? insert with { OnConflict = ReadConflictClause() } : insert;
    }

    private List<Expression> ReadValueRow()
    {
        if (!Current.Is("("))
        {
            throw Wrong();
        }

        return ReadListInParentheses(ReadValueOrDefault);
    }

    private Expression ReadValueOrDefault() => TryTake("DEFAULT") ? new DefaultValue() : ParseExpression();

    private ConflictClause ReadConflictClause()
    {
        var constraint = TryTake("ON", "CONSTRAINT") ? ParseName() : null;
        var columns = constraint is null ? ReadListInParentheses(ParseName) : [];

        // This condition would choose a partial index. The primary key serves for any.
        if (columns.Count > 0 && TryTake("WHERE"))
        {
            ParseExpression();
        }

        Expect("DO");
        if (TryTake("NOTHING"))
        {
            return new ConflictClause(columns, constraint, Assignments: null, Where: null);
        }

        if (constraint is null && columns.Count == 0 && Current.Is("UPDATE"))
        {
            throw CreateError(SqlError.SyntaxError, "DO UPDATE needs the primary key, as in ON CONFLICT (id)");
        }

        Expect("UPDATE");
        return new ConflictClause(columns, constraint, ReadAssignments(), ReadWhere());
    }

    private UpdateOrDelete ReadUpdate()
    {
        var target = ReadAliasedTable();
        var assignments = ReadAssignments();
        var from = TryTake("FROM") ? ParseEmbeddedFrom() : null;
        return new UpdateOrDelete(target, assignments, from, ReadWhere());
    }

    private UpdateOrDelete ReadDelete()
    {
        Expect("FROM");
        var target = ReadAliasedTable();
        var from = TryTake("USING") ? ParseEmbeddedFrom() : null;
        return new UpdateOrDelete(target, Assignments: null, from, ReadWhere());
    }

    /// <remarks>There are no sequences and no foreign keys, so the options that concern them change nothing.</remarks>
    private Truncate ReadTruncate()
    {
        SkipOptional("TABLE");
        var tables = ReadSeparated(ReadTable);
        if (TryTake("RESTART") || TryTake("CONTINUE"))
        {
            Expect("IDENTITY");
        }

        SkipOptional("CASCADE", "RESTRICT");
        return new Truncate(tables);
    }

    private SourceReference ReadTable()
    {
        SkipOptional("ONLY");
        var table = ReadRelationName();
        SkipOptional("*");
        return table;
    }

    private SourceReference ReadAliasedTable()
    {
        var table = ReadTable();
        var hasAlias = TryTake("AS") || (IsName && !Current.Is("SET"));
        return hasAlias ? table with { Alias = ParseName() } : table;
    }

    private Expression? ReadWhere()
    {
        if (!TryTake("WHERE"))
        {
            return null;
        }

        if (Current.Is("CURRENT") && Peek().Is("OF"))
        {
            throw CreateUnsupportedError("WHERE CURRENT OF");
        }

        return ParseExpression();
    }

    private List<Assignment> ReadAssignments()
    {
        Expect("SET");
        var assignments = ReadSeparated(ReadAssignmentGroup).SelectMany(group => group).ToList();
        if (assignments.CountBy(assignment => assignment.Column).FirstOrDefault(uses => uses.Value > 1).Key is { } name)
        {
            throw CreateError(SqlError.SyntaxError, $"SET gives the column \"{name}\" two values");
        }

        return assignments;
    }

    /// <summary>Reads <c>a = 1</c>, or <c>(a, b) = (1, 2)</c>.</summary>
    private IEnumerable<Assignment> ReadAssignmentGroup()
    {
        if (!Current.Is("("))
        {
            var column = ReadAssignedColumn();
            Expect("=");
            return [new Assignment(column, ReadValueOrDefault())];
        }

        var columns = ReadListInParentheses(ReadAssignedColumn);
        Expect("=");
        SkipOptional("ROW");
        if (Peek().Is("SELECT") || Peek().Is("WITH"))
        {
            throw CreateError(
                SqlError.FeatureNotSupported, "SET cannot take several columns from one subquery; join it with FROM");
        }

        var values = ReadValueRow();
        if (values.Count != columns.Count)
        {
            throw CreateError(SqlError.SyntaxError, $"SET has {values.Count} values for {columns.Count} columns");
        }

        return columns.Zip(values, (column, value) => new Assignment(column, value));
    }

    private string ReadAssignedColumn()
    {
        var column = ParseName();
        if (Current.Is(".") || Current.Is("["))
        {
            throw CreateError(
                SqlError.FeatureNotSupported, "SET takes a whole column, without its table, a field or a subscript");
        }

        return column;
    }
}
