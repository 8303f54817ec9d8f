namespace Milena.Sql.Parsing;

/// <summary>The syntax that only pull queries have: ORDER BY, UNION, WITH and subqueries.</summary>
internal partial class QueryReader
{
    /// <summary>Each source passes its rows to the next, so longer chains would overflow the stack.</summary>
    private const int MaxSources = 1000;

    private bool _mayEnd;
    private int _sources;
    private string? _ending;

    /// <summary>A SELECT as a statement of its own.</summary>
    protected Select Selection()
    {
        _mayEnd = true;
        _ending = null;
        _sources = 0;
        var expression = QueryExpression();
        _mayEnd = false;
        var first = expression.Branches[0].First;
        return first.Emits is null ? new Select(first) { Expression = expression }
            : _ending is null ? new Select(first) : throw OnlyEnding(_ending);
    }

    /// <summary>Reads the query of a statement that starts a persistent query.</summary>
    protected Query EndlessQuery(string statement)
    {
        var query = Query();
        if (query.Limit is not null)
        {
            throw new SqlException($"The query of {statement} has no end, so it takes no LIMIT.");
        }

        return query;
    }

    protected override QueryExpression SubQuery()
    {
        Ends("a query within another");
        var query = Nested(QueryExpression);
        if (query.Branches.Any(branch => branch.First.Emits is not null))
        {
            throw Wrong("a query within another ends, and has no EMIT");
        }

        return query;
    }

    protected override void Ends(string what)
    {
        if (!_mayEnd)
        {
            throw OnlyEnding(what);
        }

        _ending = what;
    }

    private SqlException OnlyEnding(string clause) =>
        Rejected($"{clause} works in SELECT and CREATE … AS, but not here.{UnsupportedSql.ForEndlessQuery(clause)}", SqlError.FeatureNotSupported);

    private QueryExpression QueryExpression()
    {
        var with = TryTake("WITH") ? List(NamedQuery) : [];
        var branches = new List<QueryBranch> { Intersection(SetOperator.UnionAll) };
        while (Current.Is("UNION") || Current.Is("EXCEPT"))
        {
            var isUnion = Current.Is("UNION");
            var isDistinct = BeginNext(branches);
            branches.Add(Intersection(!isUnion ? SetOperator.Except : !isDistinct && TryTake("ALL") ? SetOperator.UnionAll : SetOperator.Union));
        }

        var limit = LastSelect(branches)?.Limit;
        int? offset = null;
        var orderBy = new List<Ordering>();
        if (TryTake("ORDER", "BY"))
        {
            Ends("ORDER BY");
            if (limit is not null)
            {
                throw Wrong("ORDER BY stands before LIMIT");
            }

            orderBy = List(Ordering);
        }

        while ((limit is null && TryTake("LIMIT")) || (offset is null && TryTake("OFFSET")))
        {
            if (Before.Is("LIMIT"))
            {
                limit = WholeNumber();
            }
            else
            {
                Ends("OFFSET");
                offset = WholeNumber();
                TryTake("ROWS");
            }
        }

        if (Current.Is("EMIT") && _ending is not null)
        {
            throw OnlyEnding(_ending);
        }

        return new QueryExpression(with, branches, orderBy, limit, offset);
    }

    private void CountSource()
    {
        if (_sources >= MaxSources)
        {
            throw Wrong($"a statement reads more than {MaxSources} streams, tables and queries");
        }

        _sources = _sources + 1;
    }

    private (string Name, QueryExpression Query) NamedQuery()
    {
        Ends("WITH");
        var name = Name("the name of a query");
        Expect("AS", "(");
        var query = SubQuery();
        Expect(")");
        return (name, query);
    }

    /// <summary>The last SELECT, which has consumed the LIMIT of the whole query; null if the query ends with a parenthesis.</summary>
    private static Query? LastSelect(IReadOnlyList<QueryBranch> branches) =>
        branches[^1] is { Nested.Branches: [.., { Operator: SetOperator.Intersect }] last } ? last[^1].Select : branches[^1].Select;

    /// <summary>INTERSECT binds more tightly than UNION and EXCEPT.</summary>
    private QueryBranch Intersection(SetOperator joinedBy)
    {
        var branches = new List<QueryBranch> { Branch(joinedBy) };
        while (Current.Is("INTERSECT"))
        {
            BeginNext(branches);
            branches.Add(Branch(SetOperator.Intersect));
        }

        return branches.Count == 1 ? branches[0] : new QueryBranch(joinedBy, null, new QueryExpression([], branches, [], null, null));
    }

    /// <summary>Reads the set operator that follows the given branches.</summary>
    /// <returns>Whether DISTINCT came with it.</returns>
    private bool BeginNext(IReadOnlyList<QueryBranch> before)
    {
        Ends(Current.Text);
        if (LastSelect(before) is { Limit: not null })
        {
            throw Wrong($"LIMIT stands behind the last SELECT of {Current.Text}; one of a single SELECT needs parentheses around it");
        }

        Take();
        return TryTake("DISTINCT");
    }

    private QueryBranch Branch(SetOperator joinedBy)
    {
        if (!TryTake("("))
        {
            return new QueryBranch(joinedBy, Query(), null);
        }

        var nested = SubQuery();
        Expect(")");
        return new QueryBranch(joinedBy, null, nested);
    }

    private Ordering Ordering()
    {
        var value = Expression();
        var isDescending = TryTake("DESC");
        TryTake("ASC");
        return new Ordering(value, isDescending, TryTake("NULLS", "FIRST") ? true : TryTake("NULLS", "LAST") ? false : null);
    }

    private static bool IsSetOperator(Token token) => token.Is("UNION") || token.Is("INTERSECT") || token.Is("EXCEPT");

    /// <summary>Whether the next token is an alias for a source, and not a keyword that continues the query.</summary>
    private bool IsOtherName => IsName
        && !Current.Is("EMIT") && !Current.Is("PARTITION")
        && !(IsSetOperator(Current) && (Peek().Is("SELECT") || Peek().Is("ALL") || Peek().Is("DISTINCT") || Peek().Is("(")))
        && !(Current.Is("ORDER") && Peek().Is("BY"))
        && !(Current.Is("CROSS") && Peek().Is("JOIN"))
        && !(Current.Is("OFFSET") && Peek().Kind == TokenKind.Integer);
}
