using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Parses queries and their clauses.</summary>
internal partial class PgParser
{
    /// <summary>
    /// The maximum number of tables and subqueries in a statement. Rows pass through one nested call per source, so
    /// more sources would overflow the stack.
    /// </summary>
    private const int MaxSources = 1000;

    private const int MaxGroupingSets = 4096;

    private static readonly string[] TokensAfterQuery =
        ["UNION", "INTERSECT", "EXCEPT", "ORDER", "LIMIT", "OFFSET", "FETCH", ")", ";"];

    private List<SourceReference> _relations = [];
    private int[]? _closingParentheses;
    private int _sourceCount;

    /// <summary>
    /// Whether the next tokens form a query. False for an expression or join that merely starts with a parenthesized
    /// query, such as <c>(SELECT 1) + 2</c>.
    /// </summary>
    protected bool IsQuery
    {
        get
        {
            var at = TokenIndex;
            for (; Tokens[at].Is("("); at++)
            {
                var next = Tokens[Math.Min(FindClosingParenthesis(at) + 1, Tokens.Count - 1)];
                if (next.Kind != TokenKind.End && !TokensAfterQuery.Any(next.Is))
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

    /// <summary>Parses a top-level query: a whole statement, or the query inside a statement such as COPY.</summary>
    protected Select ParseSelectStatement()
    {
        var start = Current.Start;
        _relations = [];
        _sourceCount = 0;
        var query = ParseQueryExpression();
        var first = query.Branches[0].First;
        if (!Current.Is("EMIT"))
        {
            return new Select(first) { Expression = query, Relations = _relations, Text = GetTextFrom(start) };
        }

        if (query is not { With: [], Branches: [{ Select: { IsDistinct: false, DistinctOn: [] } }], OrderBy: [] }
            || HasLimits(query))
        {
            throw CreateUnsupportedError("EMIT with WITH, DISTINCT, UNION, ORDER BY or OFFSET, or behind LIMIT,");
        }

        Take();
        if (!Current.Is("CHANGES") && !Current.Is("FINAL"))
        {
            throw Wrong();
        }

        var emits = Take().Text;
        return new Select(first with { Emits = emits, Limit = TryTake("LIMIT") ? ParseInteger() : null })
        {
            Relations = _relations,
            Text = GetTextFrom(start),
        };
    }

    private static bool HasLimits(QueryExpression query) =>
        query is not { Limit: null, Offset: null, LimitValue: null, OffsetValue: null };

    /// <summary>Builds <c>SELECT * FROM source</c>, with no other clauses.</summary>
    private static Query CreateSelectAll(SourceReference source) =>
        new([new SelectItem(null, null, IsAll: true, null)], source, [], null, null, [], [], null, null, null);

    /// <summary>Wraps a single SELECT in a query expression without WITH, ORDER BY, LIMIT or OFFSET.</summary>
    private static QueryExpression ToQueryExpression(Query select) =>
        new([], [new QueryBranch(SetOperator.UnionAll, select, null)], [], null, null);

    /// <summary>
    /// Returns the token index of the matching closing parenthesis, or the index of the end token if there is no match.
    /// The first call computes all pairs.
    /// </summary>
    private int FindClosingParenthesis(int opening)
    {
        if (_closingParentheses is null)
        {
            _closingParentheses = [.. Tokens.Select(_ => Tokens.Count - 1)];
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
                    _closingParentheses[from] = at;
                }
            }
        }

        return _closingParentheses[opening];
    }

    private QueryExpression ParseQueryExpression() => ReadNested(() =>
    {
        var outerWindows = _windows;
        var isRecursive = TryTake("WITH", "RECURSIVE");
        var with = isRecursive || TryTake("WITH") ? ReadSeparated(ParseCommonTableExpression) : [];
        var branches = new List<QueryBranch> { ParseIntersection(SetOperator.UnionAll) };
        while (Current.Is("UNION") || Current.Is("EXCEPT"))
        {
            branches.Add(ParseIntersection(ParseUnionOrExcept()));
        }

        var orderBy = TryTake("ORDER", "BY") ? ReadSeparated(ParseOrdering) : [];
        var query = ParseLimitAndOffset(
            new QueryExpression(with, branches, orderBy, null, null) { IsRecursive = isRecursive });
        _windows = outerWindows;
        if (Current.Is("FOR"))
        {
            throw CreateUnsupportedError("locking rows with FOR");
        }

        return query;
    });

    private SetOperator ParseUnionOrExcept()
    {
        if (TryTake("UNION"))
        {
            return ParseSetQuantifier(SetOperator.Union, SetOperator.UnionAll);
        }

        Expect("EXCEPT");
        return ParseSetQuantifier(SetOperator.Except, SetOperator.ExceptAll);
    }

    private SetOperator ParseSetQuantifier(SetOperator distinct, SetOperator all) =>
        !TryTake("DISTINCT") && TryTake("ALL") ? all : distinct;

    private QueryExpression ParseLimitAndOffset(QueryExpression query)
    {
        Expression? limit = null, offset = null;
        while (true)
        {
            if (limit is null && TryTake("LIMIT"))
            {
                limit = TryTake("ALL") ? new Literal(null) : ParseExpression();
            }
            else if (limit is null && (TryTake("FETCH", "FIRST") || TryTake("FETCH", "NEXT")))
            {
                limit = Current.Is("ROW") || Current.Is("ROWS") ? new Literal(1) : ParseExpression();
                Expect(Current.Is("ROW") ? "ROW" : "ROWS");
                if (Current.Is("WITH"))
                {
                    throw CreateUnsupportedError("WITH TIES");
                }

                Expect("ONLY");
            }
            else if (offset is null && TryTake("OFFSET"))
            {
                offset = ParseExpression();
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

    private (string Name, QueryExpression Query) ParseCommonTableExpression()
    {
        var name = ParseName();
        var columns = Current.Is("(") ? ParseInParentheses(() => ReadSeparated(ParseName)) : [];
        Expect("AS");
        if (!TryTake("MATERIALIZED"))
        {
            TryTake("NOT", "MATERIALIZED");
        }

        var query = ParseInParentheses(ParseQueryExpression);
        if (columns.Count > 0)
        {
            query = ToQueryExpression(
                CreateSelectAll(new SourceReference("", name) { Query = query, ColumnAliases = columns }));
        }

        return (name, query);
    }

    /// <summary>INTERSECT binds more tightly than UNION and EXCEPT.</summary>
    private QueryBranch ParseIntersection(SetOperator joinedBy)
    {
        var branches = new List<QueryBranch> { ParseBranch(joinedBy) };
        while (TryTake("INTERSECT"))
        {
            branches.Add(ParseBranch(ParseSetQuantifier(SetOperator.Intersect, SetOperator.IntersectAll)));
        }

        if (branches.Count == 1)
        {
            return branches[0];
        }

        return new QueryBranch(joinedBy, null, new QueryExpression([], branches, [], null, null));
    }

    private QueryBranch ParseBranch(SetOperator joinedBy)
    {
        CountSource();
        if (Current.Is("("))
        {
            return new QueryBranch(joinedBy, null, ParseInParentheses(ParseQueryExpression));
        }

        if (TryTake("VALUES"))
        {
            return new QueryBranch(joinedBy, CreateSelectAll(ParseValuesRows()), null);
        }

        if (TryTake("TABLE"))
        {
            return new QueryBranch(joinedBy, CreateSelectAll(ParseNamedSource()), null);
        }

        return new QueryBranch(joinedBy, ParseSelectClauses(), null);
    }

    private void CountSource()
    {
        if (_sourceCount >= MaxSources)
        {
            throw Wrong($"more than {MaxSources} tables and queries are in one statement");
        }

        _sourceCount++;
    }

    private SourceReference ParseValuesRows()
    {
        var rows = ReadSeparated<IReadOnlyList<Expression>>(
            () => ParseInParentheses(() => ReadSeparated(ParseExpression)));
        if (!rows.TrueForAll(row => row.Count == rows[0].Count))
        {
            throw CreateError(SqlError.SyntaxError, "the rows of VALUES differ in their number of values");
        }

        return new SourceReference("", "*VALUES*") { Values = rows };
    }

    private Query ParseSelectClauses()
    {
        Expect("SELECT");
        var (windowsStart, windowsEnd) = ParseWindowClauseAhead();
        var isDistinct = !TryTake("ALL") && TryTake("DISTINCT");
        var distinctOn = isDistinct && TryTake("ON") ? ParseInParentheses(() => ReadSeparated(ParseExpression)) : [];
        // The select list may be empty only in EXISTS (SELECT FROM …), where a constant column is substituted.
        var hasNoItems = Current.Is("FROM") && Peek(-1).Is("SELECT");
        var isEmptyExists = hasNoItems && TokenIndex > 2 && Peek(-3).Is("EXISTS");
        var items = isEmptyExists
            ? [new SelectItem(new Literal(1), "?column?", IsAll: false, null)]
            : ReadSeparated(ParseSelectItem);
        if (Current.Is("INTO"))
        {
            throw CreateUnsupportedError("SELECT INTO");
        }

        var from = TryTake("FROM")
            ? ParseFromClause()
            : new JoinedSources(new SourceReference("", null) { IsNone = true }, []);
        var where = TryTake("WHERE") ? ParseExpression() : null;
        var (groupBy, sets) = TryTake("GROUP", "BY") ? ParseGroupBy() : ([], null);
        var having = TryTake("HAVING") ? ParseExpression() : null;
        if (TokenIndex == windowsStart)
        {
            // The WINDOW clause was parsed in advance.
            TokenIndex = windowsEnd;
        }

        return new Query(items, from.From, from.Joins, null, where, groupBy, [], having, null, null)
        {
            IsDistinct = isDistinct && distinctOn.Count == 0,
            DistinctOn = distinctOn,
            GroupingSets = sets,
        };
    }

    protected SelectItem ParseSelectItem()
    {
        // Look past any qualifiers to recognize *, table.* and schema.table.*.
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
                source = ParseLabel();
                Take();
            }

            return new SelectItem(null, null, IsAll: true, source);
        }

        var value = ParseExpression();
        if (TryTake(".", "*"))
        {
            return new SelectItem(value, null, IsAll: true, null);
        }

        string? alias = null;
        if (TryTake("AS") || IsAlias)
        {
            alias = ParseLabel();
        }
        else if (value is not ColumnReference)
        {
            alias = PgNames.GetDefaultColumnName(value);
        }

        return new SelectItem(value, alias, IsAll: false, null);
    }

    private bool IsAlias => IsName && !IsEmitClause;

    private bool IsEmitClause => Current.Is("EMIT") && (Peek().Is("CHANGES") || Peek().Is("FINAL"));

    private Ordering ParseOrdering()
    {
        var value = ParseExpression();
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

    /// <returns>
    /// The grouping expressions, and each grouping set as indexes into them. The sets are null for a plain GROUP BY.
    /// </returns>
    private (List<Expression> GroupBy, IReadOnlyList<IReadOnlyList<int>>? Sets) ParseGroupBy()
    {
        TryTake("ALL");
        var sets = ReadSeparated(ParseGroupingElement).Aggregate(CrossGroupingSets);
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
        CollectGroupingSets(left.SelectMany(leftSet => right.Select(rightSet => leftSet.Concat(rightSet).ToList())));

    /// <summary>Parses one item of GROUP BY and expands it into grouping sets.</summary>
    private List<List<Expression>> ParseGroupingElement()
    {
        if (TryTake("GROUPING", "SETS"))
        {
            return CollectGroupingSets(
                ParseInParentheses(() => ReadSeparated(() => ReadNested(ParseGroupingElement)))
                    .SelectMany(sets => sets));
        }

        var isRollupOrCube = Current.Is("ROLLUP") || Current.Is("CUBE");
        if (!isRollupOrCube || !Peek().Is("("))
        {
            return [TryTake("(", ")") ? [] : ParseGroupingExpressions()];
        }

        var isRollup = Take().Is("ROLLUP");
        var groups = ParseInParentheses(() => ReadSeparated(ParseGroupingExpressions));
        return isRollup ? ExpandRollup(groups) : ExpandCube(groups);
    }

    /// <summary>Every prefix of the groups, the longest first.</summary>
    private List<List<Expression>> ExpandRollup(List<List<Expression>> groups)
    {
        var prefixes = Enumerable.Range(0, groups.Count + 1).Select(groups.SkipLast);
        return CollectGroupingSets(prefixes.Select(prefix => prefix.SelectMany(group => group).ToList()));
    }

    /// <summary>Every subset of the groups.</summary>
    private List<List<Expression>> ExpandCube(List<List<Expression>> groups)
    {
        List<List<Expression>> sets = [[]];
        foreach (var group in groups)
        {
            sets = CollectGroupingSets(sets.SelectMany(set => new[] { [.. set, .. group], set }));
        }

        return sets;
    }

    private List<Expression> ParseGroupingExpressions() =>
        ParseExpression() switch { RowOf row => [.. row.Items], var value => [value] };

    private List<List<Expression>> CollectGroupingSets(IEnumerable<List<Expression>> sets)
    {
        var all = sets.Take(MaxGroupingSets + 1).ToList();
        if (all.Count > MaxGroupingSets)
        {
            throw Wrong($"more than {MaxGroupingSets} grouping sets");
        }

        return all;
    }

    private JoinedSources ParseFromClause()
    {
        var first = ParseJoins();
        var joins = first.Joins.ToList();
        while (TryTake(","))
        {
            // A comma binds less tightly than JOIN. That matters only for RIGHT, FULL, NATURAL and USING joins.
            var next = ParseJoins();
            var needsNesting = next.Joins.Any(
                join => join.Kind is "RIGHT" or "OUTER" || join.IsNatural || join.Using.Count > 0);
            if (needsNesting)
            {
                joins.Add(CreateJoin("CROSS", new SourceReference("", null) { Joined = next }) with { IsComma = true });
            }
            else
            {
                joins.Add(CreateJoin("CROSS", next.From) with { IsComma = true });
                joins.AddRange(next.Joins);
            }
        }

        return first with { Joins = joins };
    }

    /// <summary>Creates a join whose condition is initially TRUE.</summary>
    private static JoinClause CreateJoin(string kind, SourceReference source) =>
        new(kind, source, null, null, null, new Literal(true));

    private JoinedSources ParseJoins()
    {
        var from = ParseSource();
        var joins = new List<JoinClause>();
        while (true)
        {
            var isNatural = TryTake("NATURAL");
            if (TryParseJoinKind() is not { } kind)
            {
                if (isNatural)
                {
                    throw Wrong();
                }

                break;
            }

            if (isNatural || kind == "CROSS")
            {
                joins.Add(CreateJoin(kind, ParseSource()) with { IsNatural = isNatural });
                continue;
            }

            // Further joins before the ON belong to the right side.
            var right = ReadNested(ParseJoins);
            var rightSource = right.Joins.Count == 0 ? right.From : new SourceReference("", null) { Joined = right };
            var join = CreateJoin(kind, rightSource);
            if (TryTake("ON"))
            {
                joins.Add(join with { On = ParseExpression() });
            }
            else if (TryTake("USING"))
            {
                joins.Add(join with { Using = ParseInParentheses(() => ReadSeparated(ParseName)) });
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
    private string? TryParseJoinKind()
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

    private SourceReference ParseSource()
    {
        CountSource();
        var isLateral = TryTake("LATERAL");
        SourceReference source;
        if (TryTake("("))
        {
            if (IsQuery)
            {
                source = CreateSubquerySource(ParseQueryExpression());
            }
            else
            {
                source = new SourceReference("", null) { Joined = ReadNested(ParseJoins) };
            }

            Expect(")");
        }
        else if (IsAtFunctionCall())
        {
            var call = ParsePrimary() as Call ?? throw Wrong();
            source = WindowTables.Find(call, _relations)
                ?? new SourceReference(call.Name.ToLowerInvariant(), null)
                {
                    Function = call,
                    WithOrdinality = TryTake("WITH", "ORDINALITY"),
                };
        }
        else
        {
            TryTake("ONLY");
            source = ParseNamedSource();
        }

        if (TryTake("AS") || IsAlias)
        {
            source = source with
            {
                Alias = ParseName(),
                ColumnAliases = Current.Is("(") ? ParseInParentheses(() => ReadSeparated(ParseName)) : [],
            };
        }

        if (Current.Is("TABLESAMPLE"))
        {
            throw CreateUnsupportedError("TABLESAMPLE");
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

    /// <summary>Parses <c>[[database.]schema.]name</c>. The database is ignored, because there is only one.</summary>
    private SourceReference ParseNamedSource()
    {
        var source = new SourceReference(ParseName(), null);
        for (var dots = 0; dots < 2 && TryTake("."); dots++)
        {
            source = new SourceReference(ParseLabel(), null) { Schema = source.Name };
        }

        _relations.Add(source);
        return source;
    }
}
