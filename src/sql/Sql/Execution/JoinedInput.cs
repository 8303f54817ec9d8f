using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>A source joined to the input on its left. Rows have the columns of both.</summary>
internal sealed class JoinedInput : Input
{
    private static readonly TimeSpan DefaultGrace = TimeSpan.FromDays(1);

    private readonly Input _left;
    private readonly SourceInput _right;
    private readonly JoinClause _clause;
    private readonly JoinSide _leftSide;
    private readonly JoinSide _rightSide;
    private readonly JoinPartitioning _partitioning;
    private readonly string _name;

    /// <summary>The columns whose value equals the record's key; empty if no column holds the key.</summary>
    private readonly List<ColumnReference> _keyColumns;

    /// <summary>A synthetic key column, used if no source column has the key's values.</summary>
    private readonly ScopeColumn? _syntheticKey;

    /// <param name="prefix">
    /// The name prefix of topics and stores. Empty for the last join, whose result the query sees. Only that join can
    /// have a synthetic key column.
    /// </param>
    /// <param name="alignsStreamToTable">
    /// Whether a stream-table join repartitions the stream, not the table. See <see cref="JoinPartitioning.Of"/>.
    /// </param>
    /// <exception cref="SqlException">The join is not supported.</exception>
    public JoinedInput(
        Input left,
        SourceInput right,
        JoinClause clause,
        string prefix,
        FunctionCatalog functions,
        bool alignsStreamToTable)
    {
        _left = left;
        _right = right;
        _clause = clause;
        _name = $"{prefix}Join";
        if (left.Sources.Any(source => source.Name == right.Source.Name))
        {
            throw new SqlException(
                $"'{right.Source.Name}' is on both sides of the join. Copy it with CREATE … AS SELECT, and join the copy.");
        }

        var on = RequireEquality(clause.On);
        var (leftOperand, rightOperand) = AssignOperandsToSides(on, left, right);
        _leftSide = new JoinSide(left, leftOperand, $"{prefix}Left", functions);
        _rightSide = new JoinSide(right, rightOperand, $"{prefix}Right", functions);
        IsForeignKeyJoin = left.IsTable && !_leftSide.IsKey;
        _partitioning = JoinPartitioning.Of(_leftSide, _rightSide, alignsStreamToTable);
        new JoinRules(_leftSide, _rightSide, clause, IsForeignKeyJoin).Check(on, _partitioning);

        if (IsForeignKeyJoin)
        {
            SameAsKey = left.SameAsKey;
            _keyColumns = [];
        }
        else
        {
            // In a full outer join, either side may be null, so neither always equals the key.
            SameAsKey = clause.Kind == "OUTER" ? [] : [.. _leftSide.SameAsKey, .. _rightSide.SameAsKey];
            _keyColumns = [.. SameAsKey.OfType<ColumnReference>().Distinct()];
        }

        Selectable = [.. left.Selectable.Where(column => column.Source is not null), .. right.Selectable];
        SelectableWithoutKey =
        [
            .. left.SelectableWithoutKey.Where(column => column.Source is not null),
            .. right.SelectableWithoutKey,
        ];
        IReadOnlyList<ScopeColumn> columns = [.. left.Scope.Columns, .. right.Scope.Columns];
        var isLastJoin = prefix.Length == 0;
        if (isLastJoin && !IsForeignKeyJoin && _keyColumns.Count == 0)
        {
            _syntheticKey = new ScopeColumn(null, FindUnusedKeyName(columns), _leftSide.On.Type!);
            Selectable = [_syntheticKey, .. Selectable];
            columns = [.. columns, _syntheticKey];
        }

        Scope = new Scope(columns);
        // The results have the formats of the first source, and as many partitions as the last.
        Source = left.Source with { Topic = right.Source.Topic };
    }

    /// <summary>Whether it is a foreign-key join: rows of the left table refer to rows of the right table.</summary>
    public bool IsForeignKeyJoin { get; }

    public override Source Source { get; }

    public override IReadOnlyList<Source> Sources => [.. _left.Sources, _right.Source];

    public override bool IsTable => _left.IsTable;

    public override Scope Scope { get; }

    public override IReadOnlyList<ScopeColumn> Selectable { get; }

    public override IReadOnlyList<IReadOnlyList<ColumnReference>> Keys
    {
        get
        {
            if (IsForeignKeyJoin)
            {
                return _left.Keys;
            }

            var alternatives = _syntheticKey is null ? _keyColumns : [new ColumnReference(null, _syntheticKey.Name)];
            return [alternatives];
        }
    }

    public override IReadOnlyList<Expression> SameAsKey { get; }

    public override IReadOnlyList<ScopeColumn> SelectableWithoutKey { get; }

    public override Source? Partitioning => IsForeignKeyJoin ? _left.Partitioning : _partitioning.Source;

    public override string KeyRole => IsForeignKeyJoin ? _left.KeyRole : "join expression";

    public override IReadOnlyList<SqlType> KeyTypes => IsForeignKeyJoin ? _left.KeyTypes : [_leftSide.On.Type!];

    public override KStream<SqlKey, object?[]> Stream(StreamsBuilder builder, IReadOnlySet<string>? read)
    {
        if (IsTable)
        {
            return Table(builder).ToStream();
        }

        var leftTopic = _right.IsTable ? _name : $"{_name}-left";
        var mayStoreLeftRows = !_right.IsTable
            || !builder.Topology.HasOneTask
            || _left.Sources.Any(source => source.Topic == _right.Source.Topic);
        var left = _leftSide.BuildStream(
            builder, _partitioning, leftTopic, _clause.Kind is "LEFT" or "OUTER", mayStoreLeftRows ? null : read);
        if (_right.IsTable)
        {
            var table = _rightSide.BuildTable(builder, _partitioning);
            var joined = _clause.Kind == "LEFT"
                ? left.LeftJoin(table, ConcatenateRows)
                : left.Join(table, ConcatenateRows);
            return AppendSyntheticKey(joined);
        }

        var right = _rightSide.BuildStream(
            builder, _partitioning, $"{_name}-right", isOuter: _clause.Kind is "RIGHT" or "OUTER", read: null);
        var windows = CreateJoinWindows();
        var stores = new StreamJoined<SqlKey, object?[], object?[]>
        {
            StoreName = _name,
            Keys = new KeySerde(KeyTypes, Window),
            Values = _left.Rows,
            OtherValues = _right.Rows
        };
        return AppendSyntheticKey(_clause.Kind switch
        {
            "LEFT" => left.LeftJoin(right, ConcatenateRows, windows, stores),
            "RIGHT" =>
                right.LeftJoin(
                    left,
                    (row, other) => ConcatenateRows(other, row),
                    windows,
                    stores with { Values = _right.Rows, OtherValues = _left.Rows }),
            "OUTER" => left.OuterJoin(right, ConcatenateRows, windows, stores),
            _ => left.Join(right, ConcatenateRows, windows, stores),
        });
    }

    public override KTable<SqlKey, object?[]> Table(StreamsBuilder builder)
    {
        if (IsForeignKeyJoin)
        {
            return JoinByForeignKey(builder);
        }

        var left = _leftSide.BuildTable(builder, _partitioning);
        var right = _rightSide.BuildTable(builder, _partitioning);

        var joined = _clause.Kind switch
        {
            "LEFT" => left.LeftJoin(right, ConcatenateRows),
            "RIGHT" => right.LeftJoin(left, (row, other) => ConcatenateRows(other, row)),
            "OUTER" => left.OuterJoin(right, ConcatenateRows),
            _ => left.Join(right, ConcatenateRows),
        };
        return _syntheticKey is null ? joined : joined.MapValues((key, row) => (object?[])[.. row, key.Values[0]]);
    }

    private static Binary RequireEquality(Expression condition) => condition switch
    {
        Binary { Operator: "=" } equality => equality,
        Binary { Operator: "AND" or "OR" } => throw new SqlException(
            $"ON takes a single equality, and not {ExpressionText.Of(condition)}. Move the other conditions to WHERE."),
        _ => throw new SqlException(
            $"ON takes an equality between both sources, such as a.id = b.id, and not {ExpressionText.Of(condition)}."),
    };

    private static (Expression Left, Expression Right) AssignOperandsToSides(Binary on, Input left, Input right)
    {
        if (ReadsOnlyFrom(on.Right, left) && ReadsOnlyFrom(on.Left, right))
        {
            return (on.Right, on.Left);
        }

        if (ReadsOnlyFrom(on.Left, left) && ReadsOnlyFrom(on.Right, right))
        {
            return (on.Left, on.Right);
        }

        throw new SqlException(
            $"ON needs the columns of one source before = and those of the other after it, unlike {ExpressionText.Of(on)}.");
    }

    private static bool ReadsOnlyFrom(Expression expression, Input input)
    {
        var columns = expression.All.OfType<ColumnReference>().ToList();
        return columns.Count > 0 && columns.TrueForAll(column => input.Scope.TryFind(column) is not null);
    }

    private static string FindUnusedKeyName(IReadOnlyList<ScopeColumn> columns)
    {
        const string Name = "ROWKEY";
        var name = Name;
        for (var number = 1; columns.Any(column => column.Name == name); number++)
        {
            name = $"{Name}_{number}";
        }

        return name;
    }

    private JoinWindows CreateJoinWindows()
    {
        var before = _clause.Before!.Value;
        var after = _clause.After!.Value;
        if (_clause.Kind == "RIGHT")
        {
            // A right join runs as a left join with swapped sides.
            (before, after) = (after, before);
        }

        if (_clause.Grace is { } grace)
        {
            return JoinWindows.Of(before, after, grace);
        }

        // Without a grace period, ksqlDB emits unmatched records at once.
        return JoinWindows.Of(before, after, DefaultGrace).EmitEagerly();
    }

    private KTable<SqlKey, object?[]> JoinByForeignKey(StreamsBuilder builder)
    {
        // Rows of the left table look up rows of the right table in the partition that the join's partitioning assigns.
        var left = _left.Table(builder);
        var right = _rightSide.BuildTable(builder, _partitioning);
        var store = new Materialized<SqlKey, object?[]>
        {
            Name = $"{_name}-Materialize",
            Keys = new KeySerde(KeyTypes),
            Values = Rows,
        };
        if (_clause.Kind == "LEFT")
        {
            return left.LeftJoin(right, ExtractForeignKey, ConcatenateRows, store, _name);
        }

        return left.Join(right, ExtractForeignKey, ConcatenateRows, store, _name);
    }

    private SqlKey? ExtractForeignKey(SqlKey key, object?[] row)
    {
        var foreignKey = Planner.EvaluateKey([_leftSide.On], row);
        if (foreignKey is null && _clause.Kind != "LEFT")
        {
            RowProblems.Report(RowProblems.TakeFailure(row, _leftSide.Expression));
        }

        return foreignKey;
    }

    private object?[] ConcatenateRows(object?[]? left, object?[]? right) =>
        [.. left ?? new object?[_left.Scope.Columns.Count], .. right ?? new object?[_right.Scope.Columns.Count]];

    private KStream<SqlKey, object?[]> AppendSyntheticKey(KStream<SqlKey, object?[]> rows) =>
        _syntheticKey is null ? rows : rows.MapValues((key, row) => (object?[])[.. row, key.Values[0]]);
}
