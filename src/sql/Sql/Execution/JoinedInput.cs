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

    /// <summary>Columns with the values of the record's key; empty where only the key itself has them.</summary>
    private readonly List<ColumnReference> _keys;

    /// <summary>A synthetic key column, used if no source column has the key's values.</summary>
    private readonly ScopeColumn? _ownKey;

    /// <param name="prefix">
    /// The name prefix of topics and stores. Empty for the last join, whose result the query sees. Only that join can have a synthetic key column.
    /// </param>
    /// <param name="movesStreams">As in <see cref="JoinPartitioning.Of"/>.</param>
    /// <exception cref="SqlException">The join is not supported.</exception>
    public JoinedInput(Input left, SourceInput right, JoinClause clause, string prefix, FunctionCatalog functions, bool movesStreams)
    {
        _left = left;
        _right = right;
        _clause = clause;
        _name = $"{prefix}Join";
        if (left.Sources.Any(source => source.Name == right.Source.Name))
        {
            throw new SqlException($"'{right.Source.Name}' is on both sides of the join. Copy it with CREATE … AS SELECT, and join the copy.");
        }

        if (clause.On is not Binary { Operator: "=" } on)
        {
            throw new SqlException(clause.On is Binary { Operator: "AND" or "OR" }
                ? $"ON takes a single equality, and not {ExpressionText.Of(clause.On)}. Move the other conditions to WHERE."
                : $"ON takes an equality between both sources, such as a.id = b.id, and not {ExpressionText.Of(clause.On)}.");
        }

        var isFlipped = IsOf(on.Right, left) && IsOf(on.Left, right);
        if (!isFlipped && !(IsOf(on.Left, left) && IsOf(on.Right, right)))
        {
            throw new SqlException($"ON needs the columns of one source before = and those of the other after it, unlike {ExpressionText.Of(on)}.");
        }

        _leftSide = new JoinSide(left, isFlipped ? on.Right : on.Left, $"{prefix}Left", functions);
        _rightSide = new JoinSide(right, isFlipped ? on.Left : on.Right, $"{prefix}Right", functions);
        IsForeign = left.IsTable && !_leftSide.IsKey;
        _partitioning = JoinPartitioning.Of(_leftSide, _rightSide, movesStreams);
        new JoinRules(_leftSide, _rightSide, clause, IsForeign).Check(on, _partitioning);

        SameAsKey = IsForeign ? left.SameAsKey : clause.Kind == "OUTER" ? [] : [.. _leftSide.SameAsKey, .. _rightSide.SameAsKey];
        _keys = IsForeign ? [] : [.. SameAsKey.OfType<ColumnReference>().Distinct()];
        Selectable = [.. left.Selectable.Where(column => column.Source is not null), .. right.Selectable];
        SelectableWithoutKey = [.. left.SelectableWithoutKey.Where(column => column.Source is not null), .. right.SelectableWithoutKey];
        IReadOnlyList<ScopeColumn> columns = [.. left.Scope.Columns, .. right.Scope.Columns];
        if (prefix.Length == 0 && !IsForeign && _keys.Count == 0)
        {
            _ownKey = new ScopeColumn(null, FreeName(columns), _leftSide.On.Type!);
            Selectable = [_ownKey, .. Selectable];
            columns = [.. columns, _ownKey];
        }

        Scope = new Scope(columns);
        // The results have the formats of the first source, and as many partitions as the last.
        Source = left.Source with { Topic = right.Source.Topic };
    }

    /// <summary>Whether it is a foreign-key join: rows of the left table refer to rows of the right table.</summary>
    public bool IsForeign { get; }

    public override Source Source { get; }

    public override IReadOnlyList<Source> Sources => [.. _left.Sources, _right.Source];

    public override bool IsTable => _left.IsTable;

    public override Scope Scope { get; }

    public override IReadOnlyList<ScopeColumn> Selectable { get; }

    public override IReadOnlyList<IReadOnlyList<ColumnReference>> Keys =>
        IsForeign ? _left.Keys : [_ownKey is null ? _keys : [new ColumnReference(null, _ownKey.Name)]];

    public override IReadOnlyList<Expression> SameAsKey { get; }

    public override IReadOnlyList<ScopeColumn> SelectableWithoutKey { get; }

    public override Source? Partitioning => IsForeign ? _left.Partitioning : _partitioning.Source;

    public override string KeyRole => IsForeign ? _left.KeyRole : "join expression";

    public override IReadOnlyList<SqlType> KeyTypes => IsForeign ? _left.KeyTypes : [_leftSide.On.Type!];

    public override KStream<SqlKey, object?[]> Stream(StreamsBuilder builder)
    {
        if (IsTable)
        {
            return Table(builder).ToStream();
        }

        var left = _leftSide.Stream(builder, _partitioning, _right.IsTable ? _name : $"{_name}-left", _clause.Kind is "LEFT" or "OUTER");
        if (_right.IsTable)
        {
            var table = _rightSide.Table(builder, _partitioning);
            return WithKey(_clause.Kind == "LEFT" ? left.LeftJoin(table, Merge) : left.Join(table, Merge));
        }

        var right = _rightSide.Stream(builder, _partitioning, $"{_name}-right", _clause.Kind is "RIGHT" or "OUTER");
        var (before, after) = _clause.Kind == "RIGHT" ? (_clause.After!.Value, _clause.Before!.Value) : (_clause.Before!.Value, _clause.After!.Value);

        // Without a grace period, ksqlDB emits unmatched records at once.
        var windows = _clause.Grace is { } grace ? JoinWindows.Of(before, after, grace) : JoinWindows.Of(before, after, DefaultGrace).EmitEagerly();
        var stores = new StreamJoined<SqlKey, object?[], object?[]>
        {
            StoreName = _name,
            Keys = new KeySerde(KeyTypes, Window),
            Values = _left.Rows,
            OtherValues = _right.Rows
        };
        return WithKey(_clause.Kind switch
        {
            "LEFT" => left.LeftJoin(right, Merge, windows, stores),
            "RIGHT" =>
                right.LeftJoin(left, (row, other) => Merge(other, row), windows, stores with { Values = _right.Rows, OtherValues = _left.Rows }),
            "OUTER" => left.OuterJoin(right, Merge, windows, stores),
            _ => left.Join(right, Merge, windows, stores),
        });
    }

    public override KTable<SqlKey, object?[]> Table(StreamsBuilder builder)
    {
        if (IsForeign)
        {
            // Rows of the left table look up rows of the right table in the partition that the join's partitioning assigns.
            var referring = _left.Table(builder);
            var referred = _rightSide.Table(builder, _partitioning);
            var on = _leftSide.On;
            SqlKey? KeyOf(SqlKey key, object?[] row)
            {
                var foreignKey = Planner.KeyOf([on], row);
                if (foreignKey is null && _clause.Kind != "LEFT")
                {
                    RowProblems.Report(RowProblems.TakeFailure(row, _leftSide.Expression));
                }

                return foreignKey;
            }

            var store = new Materialized<SqlKey, object?[]> { Name = $"{_name}-Materialize", Keys = new KeySerde(KeyTypes), Values = Rows };
            return _clause.Kind == "LEFT"
                ? referring.LeftJoin(referred, KeyOf, Merge, store, _name)
                : referring.Join(referred, KeyOf, Merge, store, _name);
        }

        var left = _leftSide.Table(builder, _partitioning);
        var right = _rightSide.Table(builder, _partitioning);

        var joined = _clause.Kind switch
        {
            "LEFT" => left.LeftJoin(right, Merge),
            "RIGHT" => right.LeftJoin(left, (row, other) => Merge(other, row)),
            "OUTER" => left.OuterJoin(right, Merge),
            _ => left.Join(right, Merge),
        };
        return _ownKey is null ? joined : joined.MapValues((key, row) => (object?[])[.. row, key.Values[0]]);
    }

    private static bool IsOf(Expression expression, Input input)
    {
        var columns = expression.All.OfType<ColumnReference>().ToList();
        return columns.Count > 0 && columns.TrueForAll(column => input.Scope.TryFind(column) is not null);
    }

    private static string FreeName(IReadOnlyList<ScopeColumn> columns)
    {
        const string Name = "ROWKEY";
        var name = Name;
        for (var number = 1; columns.Any(column => column.Name == name); number++)
        {
            name = $"{Name}_{number}";
        }

        return name;
    }

    private object?[] Merge(object?[]? left, object?[]? right) =>
        [.. left ?? new object?[_left.Scope.Columns.Count], .. right ?? new object?[_right.Scope.Columns.Count]];

    private KStream<SqlKey, object?[]> WithKey(KStream<SqlKey, object?[]> rows) =>
        _ownKey is null ? rows : rows.MapValues((key, row) => (object?[])[.. row, key.Values[0]]);
}
