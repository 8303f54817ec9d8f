namespace Milena.Sql.Parsing;

/// <summary>Reads a SELECT with all its clauses.</summary>
internal partial class QueryReader(string text, IReadOnlyDictionary<string, SqlType> types) : ExpressionReader(text, types)
{
    protected Query Query()
    {
        _sources = _mayEnd ? _sources : 0;
        if (!_mayEnd && Current.Is("WITH"))
        {
            Ends("WITH");
        }

        Expect("SELECT");
        var isDistinct = !TryTake("ALL") && TryTake("DISTINCT");
        if (isDistinct && Current.Is("ON"))
        {
            throw Wrong($"expected a value, and found {Current}");
        }

        if (isDistinct)
        {
            Ends("SELECT DISTINCT");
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
        if (!_mayEnd && (Current.Is("ORDER") || IsSetOperator(Current) || Current.Is("OFFSET")))
        {
            Ends(Current.Text);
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

        var alias = TryTake("AS") || IsName ? Name("the name of a column") : null;
        return new SelectItem(value, alias, IsAll: false, null);
    }

    private SourceReference Source()
    {
        CountSource();
        QueryExpression? query = null;
        if (TryTake("("))
        {
            query = SubQuery();
            Expect(")");
        }

        var name = query is null ? Name("the name of a stream or table") : "";
        return new SourceReference(name, TryTake("AS") || IsOtherName ? Name("another name") : null) { Query = query };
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
            Ends("CROSS JOIN");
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
                before = after = Duration();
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
                size = advance = Duration();
                break;
            case "HOPPING":
                Expect("SIZE");
                size = Duration();
                Expect(",", "ADVANCE", "BY");
                advance = Duration();
                break;
            case "SESSION":
                size = advance = Duration();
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
            depth += Peek(ahead).Is("(") ? 1 : Peek(ahead).Is(")") ? -1 : 0;
            ahead++;
        }
        while (depth > 0 && Peek(ahead).Kind != TokenKind.End);
        var next = Peek(ahead);
        return next.Kind == TokenKind.End || next.Is(";") || next.Is("HAVING") || next.Is("EMIT") || next.Is("LIMIT") || next.Is("PARTITION")
            || next.Is("GROUP")
            || next.Is(")") || next.Is("ORDER") || IsSetOperator(next) || next.Is("OFFSET");
    }
}
