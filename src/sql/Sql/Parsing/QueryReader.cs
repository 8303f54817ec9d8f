namespace Milena.Sql.Parsing;

/// <summary>Reads a SELECT with all its clauses.</summary>
internal partial class QueryReader(string text, IReadOnlyDictionary<string, SqlType> types) : ExpressionReader(text, types)
{
    protected Query Query()
    {
        if (!_mayEnd)
        {
            _sources = 0;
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

        var items = List(Item);
        if (Current.Is(";") || Current.Kind == TokenKind.End)
        {
            throw Rejected(UnsupportedSql.WithoutFrom);
        }

        Expect("FROM");
        var from = Source();
        var joins = new List<JoinClause>();
        while (JoinKind() is { } kind)
        {
            joins.Add(Join(kind));
        }

        var window = TryTake("WINDOW") ? Window() : null;
        var where = TryTake("WHERE") ? Expression() : null;
        var groupBy = TryTake("GROUP", "BY") ? Group("GROUP BY") : [];
        var partitionBy = TryTake("PARTITION", "BY") ? Group("PARTITION BY") : [];
        var having = TryTake("HAVING") ? Expression() : null;
        var emits = TryTake("EMIT") ? Take().Text : null;
        if (emits is not (null or "CHANGES" or "FINAL"))
        {
            throw Wrong($"expected CHANGES or FINAL behind EMIT, and found '{emits}'");
        }

        var limit = TryTake("LIMIT") ? WholeNumber() : (int?)null;
        var isAtPullOnlyClause = Current.Is("ORDER") || IsSetOperator(Current) || Current.Is("OFFSET");
        if (!_mayEnd && isAtPullOnlyClause)
        {
            RequirePullQuery(Current.Text);
        }

        return new Query(items, from, joins, window, where, groupBy, partitionBy, having, emits, limit) { IsDistinct = isDistinct };
    }

    private SelectItem Item()
    {
        if (TryTake("*"))
        {
            return new SelectItem(null, null, IsAll: true, null);
        }

        if (IsName && Peek().Is(".") && Peek(2).Is("*"))
        {
            var source = Name();
            Expect(".", "*");
            return new SelectItem(null, null, IsAll: true, source);
        }

        var value = Expression();
        if (TryTake("->", "*"))
        {
            return new SelectItem(value, null, IsAll: true, null);
        }

        var hasAlias = TryTake("AS") || IsName;
        var alias = hasAlias ? Name("the name of a column") : null;
        return new SelectItem(value, alias, IsAll: false, null);
    }

    private SourceReference Source()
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
            name = Name("the name of a stream or table");
        }

        var hasAlias = TryTake("AS") || IsOtherName;
        var alias = hasAlias ? Name("another name") : null;
        return new SourceReference(name, alias) { Query = query };
    }

    /// <returns>Null where no join follows.</returns>
    private string? JoinKind()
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

    private JoinClause Join(string kind)
    {
        var source = Source();
        TimeSpan? before = null, after = null, grace = null;
        if (kind == "CROSS")
        {
            return new JoinClause(kind, source, null, null, null, new Literal(true));
        }

        if (TryTake("WITHIN"))
        {
            if (TryTake("("))
            {
                before = Duration();
                Expect(",");
                after = Duration();
                Expect(")");
            }
            else
            {
                before = Duration();
                after = before;
            }

            grace = TryTake("GRACE", "PERIOD") ? Duration() : null;
        }

        Expect("ON");
        return new JoinClause(kind, source, before, after, grace, Expression());
    }

    private WindowClause Window()
    {
        if (!Peek().Is("("))
        {
            // A window may have a name, which is ignored.
            Name("TUMBLING, HOPPING or SESSION");
        }

        var kind = Take().Text;
        Expect("(");
        TimeSpan size, advance;
        switch (kind)
        {
            case "TUMBLING":
                Expect("SIZE");
                size = Duration();
                advance = size;
                break;
            case "HOPPING":
                Expect("SIZE");
                size = Duration();
                Expect(",", "ADVANCE", "BY");
                advance = Duration();
                break;
            case "SESSION":
                size = Duration();
                advance = size;
                break;
            default:
                throw Wrong($"expected TUMBLING, HOPPING or SESSION, and found '{kind}'");
        }

        var retention = TryTake(",", "RETENTION") ? Duration() : (TimeSpan?)null;
        var grace = TryTake(",", "GRACE", "PERIOD") ? Duration() : (TimeSpan?)null;
        Expect(")");
        return new WindowClause(kind, size, advance, retention, grace);
    }

    private List<Expression> Group(string clause)
    {
        if (!Current.Is("(") || !IsWholeGroup())
        {
            return List(Expression);
        }

        Take();
        if (Current.Is(")"))
        {
            throw Wrong($"{clause} has nothing in its parentheses");
        }

        var group = List(Expression);
        Expect(")");
        return group;
    }

    /// <summary>Whether the parentheses hold the whole list, and not the beginning of an expression.</summary>
    private bool IsWholeGroup()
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
