namespace Milena.Sql.Parsing;

/// <summary>The syntax that only pull queries have: ORDER BY, UNION, WITH and subqueries.</summary>
internal partial class QueryReader
{
    /// <summary>
    /// Limits the sources per statement. Their readers are chained, and more would overflow the stack.
    /// </summary>
    private const int MaxSources = 1000;

    private bool _allowsPullSyntax;
    private int _sourceCount;
    private string? _lastPullOnlyClause;

    /// <summary>Reads a top-level SELECT statement.</summary>
    protected Select ReadSelectStatement()
    {
        _allowsPullSyntax = true;
        _lastPullOnlyClause = null;
        _sourceCount = 0;
        var expression = ReadQueryExpression();
        _allowsPullSyntax = false;
        var first = expression.Branches[0].First;
        if (first.Emits is null)
        {
            return new Select(first) { Expression = expression };
        }

        if (_lastPullOnlyClause is not null)
        {
            throw CreatePullOnlyError(_lastPullOnlyClause);
        }

        return new Select(first);
    }

    /// <summary>Reads the query of a statement that starts a persistent query.</summary>
    protected Query ReadPersistentQuery(string statement)
    {
        var query = ReadQuery();
        if (query.Limit is not null)
        {
            throw new SqlException($"The query of {statement} has no end, so it takes no LIMIT.");
        }

        return query;
    }

    protected override QueryExpression ReadSubQuery()
    {
        RequirePullQuery("a query within another");
        var query = ReadNested(ReadQueryExpression);
        if (query.Branches.Any(branch => branch.First.Emits is not null))
        {
            throw Wrong("a query within another ends, and has no EMIT");
        }

        return query;
    }

    protected override void RequirePullQuery(string what)
    {
        if (!_allowsPullSyntax)
        {
            throw CreatePullOnlyError(what);
        }

        _lastPullOnlyClause = what;
    }

    private SqlException CreatePullOnlyError(string clause) =>
        CreateErrorAtCurrentToken(
            $"{clause} works in SELECT and CREATE … AS, but not here.{UnsupportedSql.ForEndlessQuery(clause)}",
            SqlError.FeatureNotSupported);

    private QueryExpression ReadQueryExpression()
    {
        var with = TryTake("WITH") ? ReadSeparated(ReadNamedQuery) : [];
        var branches = new List<QueryBranch> { ReadIntersection(SetOperator.UnionAll) };
        while (Current.Is("UNION") || Current.Is("EXCEPT"))
        {
            var setOperator = ReadUnionOrExcept(branches);
            branches.Add(ReadIntersection(setOperator));
        }

        var limit = FindLastSelect(branches)?.Limit;
        int? offset = null;
        var orderBy = new List<Ordering>();
        if (TryTake("ORDER", "BY"))
        {
            RequirePullQuery("ORDER BY");
            if (limit is not null)
            {
                throw Wrong("ORDER BY stands before LIMIT");
            }

            orderBy = ReadSeparated(ReadOrdering);
        }

        // LIMIT and OFFSET may come in either order.
        while (true)
        {
            if (limit is null && TryTake("LIMIT"))
            {
                limit = ReadInteger();
            }
            else if (offset is null && TryTake("OFFSET"))
            {
                RequirePullQuery("OFFSET");
                offset = ReadInteger();
                TryTake("ROWS");
            }
            else
            {
                break;
            }
        }

        if (Current.Is("EMIT") && _lastPullOnlyClause is not null)
        {
            throw CreatePullOnlyError(_lastPullOnlyClause);
        }

        return new QueryExpression(with, branches, orderBy, limit, offset);
    }

    private SetOperator ReadUnionOrExcept(IReadOnlyList<QueryBranch> precedingBranches)
    {
        var isUnion = Current.Is("UNION");
        var isDistinct = TakeSetOperator(precedingBranches);
        if (!isUnion)
        {
            return SetOperator.Except;
        }

        var keepsDuplicates = !isDistinct && TryTake("ALL");
        return keepsDuplicates ? SetOperator.UnionAll : SetOperator.Union;
    }

    private void CountSource()
    {
        if (_sourceCount >= MaxSources)
        {
            throw Wrong($"a statement reads more than {MaxSources} streams, tables and queries");
        }

        _sourceCount++;
    }

    private (string Name, QueryExpression Query) ReadNamedQuery()
    {
        RequirePullQuery("WITH");
        var name = ReadName("the name of a query");
        Expect("AS", "(");
        var query = ReadSubQuery();
        Expect(")");
        return (name, query);
    }

    /// <summary>
    /// Returns the last SELECT, or null if the query ends with a parenthesis. A trailing LIMIT is parsed as part of
    /// that SELECT, although it applies to the whole query.
    /// </summary>
    private static Query? FindLastSelect(IReadOnlyList<QueryBranch> branches)
    {
        var last = branches[^1];
        if (last.Nested?.Branches is [.., { Operator: SetOperator.Intersect } lastOperand])
        {
            return lastOperand.Select;
        }

        return last.Select;
    }

    /// <summary>INTERSECT binds more tightly than UNION and EXCEPT.</summary>
    private QueryBranch ReadIntersection(SetOperator joinedBy)
    {
        var branches = new List<QueryBranch> { ReadBranch(joinedBy) };
        while (Current.Is("INTERSECT"))
        {
            TakeSetOperator(branches);
            branches.Add(ReadBranch(SetOperator.Intersect));
        }

        if (branches.Count == 1)
        {
            return branches[0];
        }

        var intersection = new QueryExpression(With: [], branches, OrderBy: [], Limit: null, Offset: null);
        return new QueryBranch(joinedBy, Select: null, intersection);
    }

    /// <summary>Reads the set operator that follows the given branches.</summary>
    /// <returns>Whether DISTINCT follows the operator.</returns>
    private bool TakeSetOperator(IReadOnlyList<QueryBranch> precedingBranches)
    {
        RequirePullQuery(Current.Text);
        if (FindLastSelect(precedingBranches) is { Limit: not null })
        {
            throw Wrong(
                $"LIMIT stands behind the last SELECT of {Current.Text}; one of a single SELECT needs parentheses around it");
        }

        Take();
        return TryTake("DISTINCT");
    }

    private QueryBranch ReadBranch(SetOperator joinedBy)
    {
        if (!TryTake("("))
        {
            return new QueryBranch(joinedBy, ReadQuery(), Nested: null);
        }

        var nested = ReadSubQuery();
        Expect(")");
        return new QueryBranch(joinedBy, Select: null, nested);
    }

    private Ordering ReadOrdering()
    {
        var value = ReadExpression();
        var isDescending = TryTake("DESC");
        TryTake("ASC");
        bool? nullsFirst = null;
        if (TryTake("NULLS", "FIRST"))
        {
            nullsFirst = true;
        }
        else if (TryTake("NULLS", "LAST"))
        {
            nullsFirst = false;
        }

        return new Ordering(value, isDescending, nullsFirst);
    }

    private static bool IsSetOperator(Token token) => token.Is("UNION") || token.Is("INTERSECT") || token.Is("EXCEPT");

    /// <summary>Whether the next token is an alias for a source, and not a keyword that continues the query.</summary>
    private bool IsAtSourceAlias => IsName && !IsAtUnreservedKeyword;

    /// <summary>These words are not reserved, so most of them are keywords only before certain tokens.</summary>
    private bool IsAtUnreservedKeyword => Current.Kind == TokenKind.Word && Current.Text switch
    {
        "EMIT" or "PARTITION" => true,
        "UNION" or "INTERSECT" or "EXCEPT" => IsAnyOf(Peek(), "SELECT", "ALL", "DISTINCT", "("),
        "ORDER" => Peek().Is("BY"),
        "CROSS" => Peek().Is("JOIN"),
        "OFFSET" => Peek().Kind == TokenKind.Integer,
        _ => false,
    };

    private static bool IsAnyOf(Token token, params ReadOnlySpan<string> words) =>
        token.Kind is TokenKind.Word or TokenKind.Symbol && words.Contains(token.Text);
}
