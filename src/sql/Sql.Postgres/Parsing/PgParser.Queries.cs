using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Queries and their clauses.</summary>
internal partial class PgParser
{
    /// <summary>Each source passes its rows to the next, so longer chains would overflow the stack.</summary>
    private const int MaxSources = 1000;

    private const int MaxGroupingSets = 4096;

    private static readonly string[] AfterQuery = ["UNION", "INTERSECT", "EXCEPT", "ORDER", "LIMIT", "OFFSET", "FETCH", ")", ";"];

    private List<SourceReference> _relations = [];
    private int[]? _closings;
    private int _sources;

    /// <summary>Whether a query comes next, and not an expression or a join that begins with a query in parentheses.</summary>
    protected bool IsQuery
    {
        get
        {
            var at = At;
            for (; Tokens[at].Is("("); at++)
            {
                var next = Tokens[Math.Min(ClosingOf(at) + 1, Tokens.Count - 1)];
                if (next.Kind != TokenKind.End && !AfterQuery.Any(next.Is))
                {
                    return false;
                }
            }

            var first = Tokens[at];
            if (first.Is("VALUES"))
            {
                return Tokens[at + 1].Is("(");
            }

            return first.Is("SELECT") || first.Is("WITH") || first.Is("TABLE");
        }
    }

    /// <summary>Reads a query that is a statement, or the query of a statement such as COPY.</summary>
    protected Select Selection()
    {
        var start = Current.Start;
        _relations = [];
        _sources = 0;
        var query = QueryExpression();
        var first = query.Branches[0].First;
        if (!Current.Is("EMIT"))
        {
            return new Select(first) { Expression = query, Relations = _relations, Text = TextFrom(start) };
        }

        if (query is not { With: [], Branches: [{ Select: { IsDistinct: false, DistinctOn: [] } }], OrderBy: [] } || HasLimits(query))
        {
            throw Missing("EMIT with WITH, DISTINCT, UNION, ORDER BY or OFFSET, or behind LIMIT,");
        }

        Take();
        if (!Current.Is("CHANGES") && !Current.Is("FINAL"))
        {
            throw Wrong();
        }

        var emits = Take().Text;
        return new Select(first with { Emits = emits, Limit = TryTake("LIMIT") ? WholeNumber() : null })
        {
            Relations = _relations,
            Text = TextFrom(start),
        };
    }

    private static bool HasLimits(QueryExpression query) => query is not { Limit: null, Offset: null, LimitValue: null, OffsetValue: null };

    private static Query AllOf(SourceReference source) =>
        new([new SelectItem(null, null, IsAll: true, null)], source, [], null, null, [], [], null, null, null);

    private static QueryExpression Whole(Query select) => new([], [new QueryBranch(SetOperator.UnionAll, select, null)], [], null, null);

    /// <summary>The index of the parenthesis that closes the one at an index; that of the end if there is none.</summary>
    private int ClosingOf(int opening)
    {
        if (_closings is null)
        {
            _closings = [.. Tokens.Select(_ => Tokens.Count - 1)];
            var open = new Stack<int>();
            for (var at = 0; at < Tokens.Count; at++)
            {
                if (Tokens[at].Is("("))
                {
                    if (open.Count >= MaxDepth)
                    {
                        throw Wrong($"more than {MaxDepth} parentheses are within each other");
                    }

                    open.Push(at);
                }
                else if (Tokens[at].Is(")") && open.TryPop(out var from))
                {
                    _closings[from] = at;
                }
            }
        }

        return _closings[opening];
    }

    private QueryExpression QueryExpression() => Nested(() =>
    {
        var outerWindows = _windows;
        var isRecursive = TryTake("WITH", "RECURSIVE");
        var with = isRecursive || TryTake("WITH") ? List(NamedQuery) : [];
        var branches = new List<QueryBranch> { Intersection(SetOperator.UnionAll) };
        while (Current.Is("UNION") || Current.Is("EXCEPT"))
        {
            branches.Add(Intersection(ParseUnionOrExcept()));
        }

        var orderBy = TryTake("ORDER", "BY") ? List(Ordering) : [];
        var query = Limited(new QueryExpression(with, branches, orderBy, null, null) { IsRecursive = isRecursive });
        _windows = outerWindows;
        if (Current.Is("FOR"))
        {
            throw Missing("locking rows with FOR");
        }

        return query;
    });

    private SetOperator ParseUnionOrExcept()
    {
        if (TryTake("UNION"))
        {
            return Quantifier(SetOperator.Union, SetOperator.UnionAll);
        }

        Expect("EXCEPT");
        return Quantifier(SetOperator.Except, SetOperator.ExceptAll);
    }

    private SetOperator Quantifier(SetOperator distinct, SetOperator all) => !TryTake("DISTINCT") && TryTake("ALL") ? all : distinct;

    private QueryExpression Limited(QueryExpression query)
    {
        Expression? limit = null, offset = null;
        while (true)
        {
            if (limit is null && TryTake("LIMIT"))
            {
                limit = TryTake("ALL") ? new Literal(null) : Expression();
            }
            else if (limit is null && (TryTake("FETCH", "FIRST") || TryTake("FETCH", "NEXT")))
            {
                limit = Current.Is("ROW") || Current.Is("ROWS") ? new Literal(1) : Expression();
                Expect(Current.Is("ROW") ? "ROW" : "ROWS");
                if (Current.Is("WITH"))
                {
                    throw Missing("WITH TIES");
                }

                Expect("ONLY");
            }
            else if (offset is null && TryTake("OFFSET"))
            {
                offset = Expression();
                if (!TryTake("ROW"))
                {
                    TryTake("ROWS");
                }
            }
            else
            {
                return WithOffset(WithLimit(query, limit), offset);
            }
        }
    }

    private static QueryExpression WithLimit(QueryExpression query, Expression? limit) => limit switch
    {
        Literal { Value: int rows and >= 0 } => query with { Limit = rows },
        _ => query with { LimitValue = limit },
    };

    private static QueryExpression WithOffset(QueryExpression query, Expression? offset) => offset switch
    {
        Literal { Value: int rows and >= 0 } => query with { Offset = rows },
        _ => query with { OffsetValue = offset },
    };

    private (string Name, QueryExpression Query) NamedQuery()
    {
        var name = Name();
        var columns = Current.Is("(") ? InParentheses(() => List(Name)) : [];
        Expect("AS");
        if (!TryTake("MATERIALIZED"))
        {
            TryTake("NOT", "MATERIALIZED");
        }

        var query = InParentheses(QueryExpression);
        if (columns.Count > 0)
        {
            query = Whole(AllOf(new SourceReference("", name) { Query = query, ColumnAliases = columns }));
        }

        return (name, query);
    }

    /// <summary>INTERSECT binds more tightly than UNION and EXCEPT.</summary>
    private QueryBranch Intersection(SetOperator joinedBy)
    {
        var branches = new List<QueryBranch> { Branch(joinedBy) };
        while (TryTake("INTERSECT"))
        {
            branches.Add(Branch(Quantifier(SetOperator.Intersect, SetOperator.IntersectAll)));
        }

        if (branches.Count == 1)
        {
            return branches[0];
        }

        return new QueryBranch(joinedBy, null, new QueryExpression([], branches, [], null, null));
    }

    private QueryBranch Branch(SetOperator joinedBy)
    {
        CountSource();
        if (Current.Is("("))
        {
            return new QueryBranch(joinedBy, null, InParentheses(QueryExpression));
        }

        if (TryTake("VALUES"))
        {
            return new QueryBranch(joinedBy, AllOf(Rows()), null);
        }

        if (TryTake("TABLE"))
        {
            return new QueryBranch(joinedBy, AllOf(Named()), null);
        }

        return new QueryBranch(joinedBy, Query(), null);
    }

    private void CountSource()
    {
        if (_sources >= MaxSources)
        {
            throw Wrong($"more than {MaxSources} tables and queries are in one statement");
        }

        _sources++;
    }

    private SourceReference Rows()
    {
        var rows = List<IReadOnlyList<Expression>>(() => InParentheses(() => List(Expression)));
        if (!rows.TrueForAll(row => row.Count == rows[0].Count))
        {
            throw Rejected(SqlError.SyntaxError, "the rows of VALUES differ in their number of values");
        }

        return new SourceReference("", "*VALUES*") { Values = rows };
    }

    private Query Query()
    {
        Expect("SELECT");
        var (windowsStart, windowsEnd) = NamedWindows();
        var isDistinct = !TryTake("ALL") && TryTake("DISTINCT");
        var distinctOn = isDistinct && TryTake("ON") ? InParentheses(() => List(Expression)) : [];
        // EXISTS (SELECT FROM …) needs no column.
        var hasNoItems = Current.Is("FROM") && Peek(-1).Is("SELECT");
        var isEmptyExists = hasNoItems && At > 2 && Peek(-3).Is("EXISTS");
        var items = isEmptyExists ? [new SelectItem(new Literal(1), "?column?", IsAll: false, null)] : List(Item);
        if (Current.Is("INTO"))
        {
            throw Missing("SELECT INTO");
        }

        var from = TryTake("FROM") ? From() : new JoinedSources(new SourceReference("", null) { IsNone = true }, []);
        var where = TryTake("WHERE") ? Expression() : null;
        var (groupBy, sets) = TryTake("GROUP", "BY") ? ParseGroupBy() : ([], null);
        var having = TryTake("HAVING") ? Expression() : null;
        if (At == windowsStart)
        {
            // The WINDOW clause was parsed in advance.
            At = windowsEnd;
        }

        return new Query(items, from.From, from.Joins, null, where, groupBy, [], having, null, null)
        {
            IsDistinct = isDistinct && distinctOn.Count == 0,
            DistinctOn = distinctOn,
            GroupingSets = sets,
        };
    }

    protected SelectItem Item()
    {
        var ahead = 0;
        while (Peek(ahead).Kind is TokenKind.Word or TokenKind.QuotedName && Peek(ahead + 1).Is("."))
        {
            ahead += 2;
        }

        if (Peek(ahead).Is("*"))
        {
            string? source = null;
            while (!TryTake("*"))
            {
                source = Label();
                Take();
            }

            return new SelectItem(null, null, IsAll: true, source);
        }

        var value = Expression();
        if (TryTake(".", "*"))
        {
            return new SelectItem(value, null, IsAll: true, null);
        }

        string? alias = null;
        if (TryTake("AS") || IsAlias)
        {
            alias = Label();
        }
        else if (value is not ColumnReference)
        {
            alias = PgNames.Of(value);
        }

        return new SelectItem(value, alias, IsAll: false, null);
    }

    private bool IsAlias => IsName && !IsEmitClause;

    private bool IsEmitClause => Current.Is("EMIT") && (Peek().Is("CHANGES") || Peek().Is("FINAL"));

    private Ordering Ordering()
    {
        var value = Expression();
        var isDescending = !TryTake("ASC") && TryTake("DESC");

        // By default, nulls sort as the largest values.
        var nullsFirst = isDescending;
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

    private (List<Expression> GroupBy, IReadOnlyList<IReadOnlyList<int>>? Sets) ParseGroupBy()
    {
        TryTake("ALL");
        var sets = List(GroupingElement).Aggregate(CrossGroupingSets);
        if (sets is [{ Count: > 0 } only])
        {
            return (only, null);
        }

        var groups = sets.SelectMany(set => set).DistinctBy(ExpressionText.Of).ToList();
        var texts = groups.ConvertAll(ExpressionText.Of);
        return (groups, sets.ConvertAll(GetGroupIndexes));

        IReadOnlyList<int> GetGroupIndexes(List<Expression> set) =>
            [.. set.Select(group => texts.IndexOf(ExpressionText.Of(group))).Distinct()];
    }

    /// <summary>Several items of GROUP BY stand for the cross product of their grouping sets.</summary>
    private List<List<Expression>> CrossGroupingSets(List<List<Expression>> left, List<List<Expression>> right) =>
        Bounded(left.SelectMany(leftSet => right.Select(rightSet => leftSet.Concat(rightSet).ToList())));

    /// <summary>The sets of expressions that one item of GROUP BY stands for.</summary>
    private List<List<Expression>> GroupingElement()
    {
        if (TryTake("GROUPING", "SETS"))
        {
            return Bounded(InParentheses(() => List(() => Nested(GroupingElement))).SelectMany(sets => sets));
        }

        var isRollupOrCube = Current.Is("ROLLUP") || Current.Is("CUBE");
        if (!isRollupOrCube || !Peek().Is("("))
        {
            return [TryTake("(", ")") ? [] : Group()];
        }

        var isRollup = Take().Is("ROLLUP");
        var groups = InParentheses(() => List(Group));
        return isRollup ? ExpandRollup(groups) : ExpandCube(groups);
    }

    /// <summary>Every prefix of the groups, the longest first.</summary>
    private List<List<Expression>> ExpandRollup(List<List<Expression>> groups)
    {
        var prefixes = Enumerable.Range(0, groups.Count + 1).Select(groups.SkipLast);
        return Bounded(prefixes.Select(prefix => prefix.SelectMany(group => group).ToList()));
    }

    /// <summary>Every subset of the groups.</summary>
    private List<List<Expression>> ExpandCube(List<List<Expression>> groups)
    {
        List<List<Expression>> sets = [[]];
        foreach (var group in groups)
        {
            sets = Bounded(sets.SelectMany(set => new[] { [.. set, .. group], set }));
        }

        return sets;
    }

    private List<Expression> Group() => Expression() switch { RowOf row => [.. row.Items], var value => [value] };

    private List<List<Expression>> Bounded(IEnumerable<List<Expression>> sets)
    {
        var all = sets.Take(MaxGroupingSets + 1).ToList();
        if (all.Count > MaxGroupingSets)
        {
            throw Wrong($"more than {MaxGroupingSets} grouping sets");
        }

        return all;
    }

    private JoinedSources From()
    {
        var first = Joins();
        var joins = first.Joins.ToList();
        while (TryTake(","))
        {
            // A comma binds less tightly than JOIN. That matters only for RIGHT, FULL, NATURAL and USING joins.
            var next = Joins();
            var needsNesting = next.Joins.Any(join => join.Kind is "RIGHT" or "OUTER" || join.IsNatural || join.Using.Count > 0);
            if (needsNesting)
            {
                joins.Add(JoinOf("CROSS", new SourceReference("", null) { Joined = next }) with { IsComma = true });
            }
            else
            {
                joins.Add(JoinOf("CROSS", next.From) with { IsComma = true });
                joins.AddRange(next.Joins);
            }
        }

        return first with { Joins = joins };
    }

    private static JoinClause JoinOf(string kind, SourceReference source) => new(kind, source, null, null, null, new Literal(true));

    private JoinedSources Joins()
    {
        var from = Source();
        var joins = new List<JoinClause>();
        while (true)
        {
            var isNatural = TryTake("NATURAL");
            if (JoinKind() is not { } kind)
            {
                if (isNatural)
                {
                    throw Wrong();
                }

                break;
            }

            if (isNatural || kind == "CROSS")
            {
                joins.Add(JoinOf(kind, Source()) with { IsNatural = isNatural });
                continue;
            }

            // Further joins before the ON belong to the right side.
            var right = Nested(Joins);
            var rightSource = right.Joins.Count == 0 ? right.From : new SourceReference("", null) { Joined = right };
            var join = JoinOf(kind, rightSource);
            if (TryTake("ON"))
            {
                joins.Add(join with { On = Expression() });
            }
            else if (TryTake("USING"))
            {
                joins.Add(join with { Using = InParentheses(() => List(Name)) });
            }
            else
            {
                throw Wrong();
            }
        }

        // Joins are left-associative, so parentheses around the first ones can be dropped.
        if (from is { Joined: { } inner, Alias: null })
        {
            return inner with { Joins = [.. inner.Joins, .. joins] };
        }

        return new JoinedSources(from, joins);
    }

    /// <returns>Null where no join follows.</returns>
    private string? JoinKind()
    {
        if (Current is not { Kind: TokenKind.Word, Text: "INNER" or "CROSS" or "LEFT" or "RIGHT" or "FULL" })
        {
            return TryTake("JOIN") ? "INNER" : null;
        }

        var kind = Take().Text;
        if (kind is "LEFT" or "RIGHT" or "FULL")
        {
            TryTake("OUTER");
        }

        Expect("JOIN");
        return kind == "FULL" ? "OUTER" : kind;
    }

    private SourceReference Source()
    {
        CountSource();
        var isLateral = TryTake("LATERAL");
        SourceReference source;
        if (TryTake("("))
        {
            if (IsQuery)
            {
                source = CreateSubquerySource(QueryExpression());
            }
            else
            {
                source = new SourceReference("", null) { Joined = Nested(Joins) };
            }

            Expect(")");
        }
        else if (IsAtFunctionCall())
        {
            var call = Primary() as Call ?? throw Wrong();
            source = WindowTables.Find(call, _relations)
                ?? new SourceReference(call.Name.ToLowerInvariant(), null) { Function = call, WithOrdinality = TryTake("WITH", "ORDINALITY") };
        }
        else
        {
            TryTake("ONLY");
            source = Named();
        }

        if (TryTake("AS") || IsAlias)
        {
            source = source with { Alias = Name(), ColumnAliases = Current.Is("(") ? InParentheses(() => List(Name)) : [] };
        }

        if (Current.Is("TABLESAMPLE"))
        {
            throw Missing("TABLESAMPLE");
        }

        return source with { IsLateral = isLateral };
    }

    /// <summary>Whether <c>name(</c> or <c>schema.name(</c> comes next.</summary>
    private bool IsAtFunctionCall() => Peek().Is("(") || (Peek().Is(".") && Peek(3).Is("("));

    private static SourceReference CreateSubquerySource(QueryExpression query)
    {
        // A bare VALUES list is a source already, and needs no query around it.
        var hasNoClauses = query is { With: [], OrderBy: [] } && !HasLimits(query);
        if (hasNoClauses && query.Branches is [{ Select.From: { Values: not null, Alias: "*VALUES*" } rows }])
        {
            return rows;
        }

        return new SourceReference("", null) { Query = query };
    }

    /// <summary>Reads a name with its schema. A database before the schema is ignored, because there is only one.</summary>
    private SourceReference Named()
    {
        var source = new SourceReference(Name(), null);
        for (var dots = 0; dots < 2 && TryTake("."); dots++)
        {
            source = new SourceReference(Label(), null) { Schema = source.Name };
        }

        _relations.Add(source);
        return source;
    }
}
