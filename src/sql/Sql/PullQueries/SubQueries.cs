using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <summary>A subquery in an expression. It runs once, or once for each combination of the values that it takes from the outer rows.</summary>
internal sealed class SubQueries
{
    /// <summary>The maximum number of cached results.</summary>
    private const int MaxKnown = 10_000;

    private readonly SubQueryKind _kind;
    private readonly Relation _rows;
    private readonly OuterColumns _outer;
    private readonly Run _run;
    private readonly Dictionary<SqlKey, Found> _known = [];

    private SubQueries(SubQueryKind kind, Relation rows, OuterColumns outer, Run run)
    {
        (_kind, _rows, _outer, _run) = (kind, rows, outer, run);
        if (!outer.IsUsed)
        {
            run.First(LoadAsync);
        }
    }

    /// <param name="value">The left operand of IN.</param>
    /// <param name="rows">The planned query.</param>
    /// <exception cref="SqlException">The subquery has several columns.</exception>
    public static Computed Plan(SubQuery query, Expression? value, Relation rows, OuterColumns outer, Run run)
    {
        if (query.Kind != SubQueryKind.Exists && rows.Selectable.Count != 1)
        {
            throw new SqlException($"A query in the place of a value needs one column, and this has {rows.Selectable.Count}: {query.Text}");
        }

        var answers = new SubQueries(query.Kind, rows, outer, run);
        var count = outer.Arguments.Count;
        return new Computed(
            $"{query.Kind} ({query.Text})",
            [.. outer.Arguments, .. value is null ? [] : new[] { value }],
            arguments => answers.Compile([.. arguments.Take(count)], arguments.Skip(count).FirstOrDefault()));
    }

    private Compiled Compile(Compiled[] arguments, Compiled? value)
    {
        Found Answer(object?[] row) => Ask(Array.ConvertAll(arguments, argument => Planner.Try(argument, row)));
        var type = _rows.Selectable[0].Type;
        switch (_kind)
        {
            case SubQueryKind.Exists:
                return new Compiled(SqlType.Boolean, row => Answer(row).HasRows);
            case SubQueryKind.Value:
                return new Compiled(type, row => Answer(row).Value);
            default:
                var common = Casts.Common(value!.Type, type)
                    ?? throw new SqlException($"IN cannot compare {value.Type} with the {type} that the query gives.");
                var (one, cast) = (value.As(common), type == common ? null : Casts.Find(type, common));
                return new Compiled(SqlType.Boolean, row => one.Evaluate(row) is { } wanted && Answer(row).Has(wanted, cast));
        }
    }

    private Found Ask(object?[] arguments)
    {
        var key = new SqlKey(arguments);
        if (_known.TryGetValue(key, out var known))
        {
            return known;
        }

        // Everything that the subquery reads is in memory, so this does not block.
        _outer.Values = arguments;
        var found = new Found(_kind);
        using var held = _run.Hold();
        foreach (var row in _rows.Read().ToBlockingEnumerable(_run.Cancellation))
        {
            if (!found.Add(row, held))
            {
                break;
            }
        }

        if (_known.Count == MaxKnown)
        {
            _known.Clear();
        }

        return _known[key] = found;
    }

    private async Task LoadAsync()
    {
        var found = new Found(_kind);
        var held = _run.Hold();
        await foreach (var row in _rows.Read())
        {
            if (!found.Add(row, held))
            {
                break;
            }
        }

        _known[new SqlKey([])] = found;
    }

    /// <summary>The result of one run of the subquery.</summary>
    private sealed class Found(SubQueryKind kind)
    {
        private readonly List<object> _values = [];
        private HashSet<SqlKey>? _set;

        public bool HasRows { get; private set; }

        public object? Value => _values.Count > 0 ? _values[0] : null;

        /// <returns>False where no more rows are needed.</returns>
        /// <exception cref="SqlException">There are several rows, and one value is wanted.</exception>
        public bool Add(object?[] row, Run.Holding held)
        {
            if (HasRows && kind == SubQueryKind.Value)
            {
                throw new SqlException("A query in the place of a value has more than one row.");
            }

            HasRows = true;
            if (kind != SubQueryKind.Exists && row[0] is { } value)
            {
                held.Add();
                _values.Add(value);
            }

            return kind != SubQueryKind.Exists;
        }

        /// <param name="cast">Casts the values to the type of the comparison; null if they already have it.</param>
        public bool Has(object wanted, Func<object, object?>? cast) =>
            (_set ??= [.. _values.Select(value => new SqlKey([cast is null ? value : cast(value)]))]).Contains(new SqlKey([wanted]));
    }
}
