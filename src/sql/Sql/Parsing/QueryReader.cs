namespace Milena.Sql.Parsing;

/// <summary>Reads a SELECT with all its clauses.</summary>
internal partial class QueryReader(string text, IReadOnlyDictionary<string, SqlType> types)
    : ExpressionReader(text, types)
{
    protected Query ReadQuery()
    {
        if (!_allowsPullSyntax)
        {
            _sourceCount = 0;
            if (Current.Is("WITH"))
            {
                RequirePullQuery("WITH");
            }
        }

        Expect("SELECT");
        var isDistinct = !TryTake("ALL") && TryTake("DISTINCT");
        if (isDistinct && Current.Is("ON"))
        {
            throw Wrong($"expected a value, and found {Current}");
        }

        if (isDistinct)
        {
            RequirePullQuery("SELECT DISTINCT");
        }

        var items = ReadSeparated(ReadSelectItem);
        if (Current.Is(";") || Current.Kind == TokenKind.End)
        {
            throw CreateErrorAtCurrentToken(UnsupportedSql.SelectWithoutFromMessage);
        }

        Expect("FROM");
        var from = ReadSource();
        var joins = new List<JoinClause>();
        while (TryReadJoinKind() is { } kind)
        {
            joins.Add(ReadJoin(kind));
        }

        var window = TryTake("WINDOW") ? ReadWindow() : null;
        var where = TryTake("WHERE") ? ReadExpression() : null;
        var groupBy = TryTake("GROUP", "BY") ? ReadKeyExpressions("GROUP BY") : [];
        var partitionBy = TryTake("PARTITION", "BY") ? ReadKeyExpressions("PARTITION BY") : [];
        var having = TryTake("HAVING") ? ReadExpression() : null;
        var emits = TryTake("EMIT") ? Take().Text : null;
        if (emits is not (null or "CHANGES" or "FINAL"))
        {
            throw Wrong($"expected CHANGES or FINAL behind EMIT, and found '{emits}'");
        }

        var limit = TryTake("LIMIT") ? ReadInteger() : (int?)null;
        var isAtPullOnlyClause = Current.Is("ORDER") || IsSetOperator(Current) || Current.Is("OFFSET");
        if (!_allowsPullSyntax && isAtPullOnlyClause)
        {
            RequirePullQuery(Current.Text);
        }

        return new Query(items, from, joins, window, where, groupBy, partitionBy, having, emits, limit)
        {
            IsDistinct = isDistinct,
        };
    }

    private SelectItem ReadSelectItem()
    {
        if (TryTake("*"))
        {
            return new SelectItem(Value: null, Alias: null, IsAll: true, Of: null);
        }

        if (IsName && Peek().Is(".") && Peek(2).Is("*"))
        {
            var source = ReadName();
            Expect(".", "*");
            return new SelectItem(Value: null, Alias: null, IsAll: true, Of: source);
        }

        var value = ReadExpression();
        if (TryTake("->", "*"))
        {
            return new SelectItem(value, Alias: null, IsAll: true, Of: null);
        }

        var hasAlias = TryTake("AS") || IsName;
        var alias = hasAlias ? ReadName("the name of a column") : null;
        return new SelectItem(value, alias, IsAll: false, Of: null);
    }

    private SourceReference ReadSource()
    {
        CountSource();
        QueryExpression? query = null;
        var name = "";
        if (TryTake("("))
        {
            query = ReadSubQuery();
            Expect(")");
        }
        else
        {
            name = ReadName("the name of a stream or table");
        }

        var hasAlias = TryTake("AS") || IsAtSourceAlias;
        var alias = hasAlias ? ReadName("another name") : null;
        return new SourceReference(name, alias) { Query = query };
    }

    /// <returns>Null where no join follows.</returns>
    private string? TryReadJoinKind()
    {
        if (TryTake("JOIN") || TryTake("INNER", "JOIN"))
        {
            return "INNER";
        }

        if (TryTake("CROSS", "JOIN"))
        {
            RequirePullQuery("CROSS JOIN");
            return "CROSS";
        }

        foreach (var kind in new[] { "LEFT", "RIGHT", "FULL" })
        {
            if (TryTake(kind, "OUTER", "JOIN") || TryTake(kind, "JOIN"))
            {
                return kind == "FULL" ? "OUTER" : kind;
            }
        }

        return null;
    }

    private JoinClause ReadJoin(string kind)
    {
        var source = ReadSource();
        TimeSpan? before = null, after = null, grace = null;
        if (kind == "CROSS")
        {
            return new JoinClause(kind, source, Before: null, After: null, Grace: null, On: new Literal(true));
        }

        if (TryTake("WITHIN"))
        {
            if (TryTake("("))
            {
                before = ReadDuration();
                Expect(",");
                after = ReadDuration();
                Expect(")");
            }
            else
            {
                before = ReadDuration();
                after = before;
            }

            grace = TryTake("GRACE", "PERIOD") ? ReadDuration() : null;
        }

        Expect("ON");
        return new JoinClause(kind, source, before, after, grace, ReadExpression());
    }

    private WindowClause ReadWindow()
    {
        if (!Peek().Is("("))
        {
            // A window may have a name, which is ignored.
            ReadName("TUMBLING, HOPPING or SESSION");
        }

        var kind = Take().Text;
        Expect("(");
        TimeSpan size, advance;
        switch (kind)
        {
            case "TUMBLING":
                Expect("SIZE");
                size = ReadDuration();
                advance = size;
                break;
            case "HOPPING":
                Expect("SIZE");
                size = ReadDuration();
                Expect(",", "ADVANCE", "BY");
                advance = ReadDuration();
                break;
            case "SESSION":
                size = ReadDuration();
                advance = size;
                break;
            default:
                throw Wrong($"expected TUMBLING, HOPPING or SESSION, and found '{kind}'");
        }

        var retention = TryTake(",", "RETENTION") ? ReadDuration() : (TimeSpan?)null;
        var grace = TryTake(",", "GRACE", "PERIOD") ? ReadDuration() : (TimeSpan?)null;
        Expect(")");
        return new WindowClause(kind, size, advance, retention, grace);
    }

    private List<Expression> ReadKeyExpressions(string clause)
    {
        if (!Current.Is("(") || !IsAtParenthesizedList())
        {
            return ReadSeparated(ReadExpression);
        }

        Take();
        if (Current.Is(")"))
        {
            throw Wrong($"{clause} has nothing in its parentheses");
        }

        var group = ReadSeparated(ReadExpression);
        Expect(")");
        return group;
    }

    /// <summary>Whether the parentheses hold the whole list, and not the beginning of an expression.</summary>
    private bool IsAtParenthesizedList()
    {
        var ahead = 0;
        var depth = 0;
        do
        {
            if (Peek(ahead).Is("("))
            {
                depth++;
            }
            else if (Peek(ahead).Is(")"))
            {
                depth--;
            }

            ahead++;
        }
        while (depth > 0 && Peek(ahead).Kind != TokenKind.End);
        var next = Peek(ahead);
        return next.Kind == TokenKind.End
            || IsSetOperator(next)
            || IsAnyOf(next, ";", ")", "HAVING", "EMIT", "LIMIT", "PARTITION", "GROUP", "ORDER", "OFFSET");
    }
}
