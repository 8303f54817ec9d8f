using System.Runtime.CompilerServices;
using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>A subquery in an expression. It runs once, or once for each combination of the values that it takes from the outer rows.</summary>
/// <remarks>Several readers may evaluate it at the same time.</remarks>
internal sealed class SubQueries
{
    /// <summary>The maximum number of cached results, and their bytes.</summary>
    private const int MaxKnown = 10_000;
    private const int MaxKnownBytes = 16 << 20;

    /// <summary>How many subqueries are being evaluated within each other on this thread.</summary>
    private static readonly ThreadLocal<int> Depth = new();

    private readonly SubQueryKind _kind;
    private readonly Relation _rows;
    private readonly OuterColumns _outer;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;
    private readonly Lock _lock = new();
    private readonly Dictionary<object?[], Found> _known = new(RowEqualityComparer.Instance);
    private long _knownBytes;
    private Found? _only;

    private SubQueries(SubQueryKind kind, Relation rows, OuterColumns outer, FunctionCatalog functions, Run run)
    {
        _kind = kind;
        _rows = rows;
        _outer = outer;
        _functions = functions;
        _run = run;
        if (!outer.IsUsed)
        {
            run.First(async () => _only = await FindAsync(run.Hold()));
        }
    }

    /// <param name="value">The left operand of IN.</param>
    /// <param name="rows">The planned query.</param>
    /// <exception cref="SqlException">The subquery has several columns.</exception>
    public static Computed Plan(SubQuery query, Expression? value, Relation rows, OuterColumns outer, FunctionCatalog functions, Run run)
    {
        if (query.Kind != SubQueryKind.Exists && rows.Selectable.Count != 1)
        {
            throw SqlError.Of(
                SqlError.SyntaxError, $"A query in the place of a value needs one column, and this has {rows.Selectable.Count}: {query.Text}");
        }

        var results = new SubQueries(query.Kind, rows, outer, functions, run);
        var count = outer.Arguments.Count;
        return new Computed(
            $"{query.Kind} ({query.Text})",
            [.. outer.Arguments, .. value is null ? [] : new[] { value }],
            arguments => results.Compile([.. arguments.Take(count)], arguments.Skip(count).FirstOrDefault()));
    }

    private Compiled Compile(Compiled[] arguments, Compiled? value)
    {
        Found Respond(object?[] row) => _only ?? Ask(Parts.ValuesOf(arguments, row));
        if (_kind == SubQueryKind.Exists)
        {
            return new Compiled(SqlType.Boolean, row => Respond(row).Values.Count > 0);
        }

        var type = _rows.Selectable[0].Type;
        switch (_kind)
        {
            case SubQueryKind.Value:
                return new Compiled(type, row => Respond(row).Values is [var single] ? single : null);
            case SubQueryKind.Array:
                return new Compiled(new ArrayType(type), row => Respond(row).Values);
        }

        var both = _functions.Dialect.Unify(value!, new Compiled(type, row => row[0]), "IN")?.Values
            ?? throw new SqlException($"IN cannot compare {value!.Type} with the {type} that the query gives.");
        var operand = both[0];
        var item = both[1];
        return _functions.Dialect.Rules.HasThreeValuedLogic
            ? new Compiled(SqlType.Boolean, row => Respond(row).Contains(operand.Evaluate(row), item))
            : new Compiled(SqlType.Boolean, row => operand.Evaluate(row) is { } wanted && Respond(row).Contains(wanted, item) == true);
    }

    private Found Ask(object?[] arguments)
    {
        lock (_lock)
        {
            if (_known.TryGetValue(arguments, out var known))
            {
                return known;
            }

            // Everything that the subquery reads is in memory, so this does not block.
            _outer.Values = arguments;
            using var held = _run.Hold();
            var found = Find(held);
            var bytes = held.Bytes + Sizes.Of(arguments) + (3 * Sizes.Entry);
            held.Dispose();
            if (_known.Count == MaxKnown || _knownBytes + bytes > Math.Min(MaxKnownBytes, _run.Topics.Memory.MaxBytes / 32))
            {
                _known.Clear();
                _run.Memory.Add(-_knownBytes);
                _knownBytes = 0;
            }

            _run.Memory.Add(bytes);
            _knownBytes += bytes;

            return _outer.ReadsChangingRows ? found : _known[arguments] = found;
        }
    }

    /// <summary>Each query of a WITH can have the one before as its subquery, so the parser's limits do not bound the stack that they need.</summary>
    private Found Find(Run.Holding held)
    {
        // Two levels always fit. With what the runtime keeps free, these blocks hold the longest expression.
        const int Unchecked = 2, Blocks = 8;
        try
        {
            if (Depth.Value++ >= Unchecked && !HasStack(Blocks))
            {
                throw SqlError.Of(SqlError.StatementTooComplex, "stack depth limit exceeded");
            }

            return FindAsync(held).GetAwaiter().GetResult();
        }
        finally
        {
            Depth.Value--;
        }
    }

    /// <summary>The runtime tells only whether 128 KiB are free, so this asks again behind each block of 64 KiB.</summary>
    [MethodImpl(MethodImplOptions.NoOptimization | MethodImplOptions.NoInlining)]
    private static bool HasStack(int blocks)
    {
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            return false;
        }

        Span<byte> block = stackalloc byte[blocks > 0 ? 64 << 10 : 0];
        return block.IsEmpty || HasStack(blocks - 1);
    }

    /// <exception cref="SqlException">There are several rows, and one value is wanted.</exception>
    private async Task<Found> FindAsync(Run.Holding held)
    {
        var values = new List<object?>();
        await foreach (var row in _rows.Read())
        {
            if (_kind == SubQueryKind.Exists)
            {
                return new Found([true]);
            }

            if (values.Count > 0 && _kind == SubQueryKind.Value)
            {
                throw SqlError.Of(SqlError.CardinalityViolation, "A query in the place of a value has more than one row.");
            }

            held.Add(row);
            values.Add(row[0]);
        }

        return new Found(values);
    }

    /// <summary>The result of one run of the subquery.</summary>
    private sealed class Found(List<object?> values)
    {
        private HashSet<object?[]>? _set;

        public List<object?> Values => values;

        /// <param name="cast">Takes a row with one of the values, and gives it the type of the comparison.</param>
        /// <returns>Null where a null leaves the result open.</returns>
        public bool? Contains(object? wanted, Compiled cast)
        {
            if (values.Count == 0 || wanted is null)
            {
                return values.Count == 0 ? false : null;
            }

            if (Volatile.Read(ref _set) is null)
            {
                lock (values)
                {
                    _set ??= new HashSet<object?[]>(values.Select(value => new[] { cast.Evaluate([value]) }), RowEqualityComparer.Instance);
                }
            }

            return _set!.Contains([wanted]) ? true : _set.Contains([null]) ? null : false;
        }
    }
}
