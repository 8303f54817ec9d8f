using System.Runtime.CompilerServices;
using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// A subquery in an expression. It runs once, or once for each combination of the values that it takes from the outer
/// rows.
/// </summary>
/// <remarks>Several readers may evaluate it at the same time.</remarks>
internal sealed class SubQueries
{
    /// <summary>The maximum number of cached results, and their bytes.</summary>
    private const int MaxCachedResults = 10_000;
    private const int MaxCachedBytes = 16 << 20;
    private const int CacheBudgetDivisor = 32;
    private const int StackBlockBytes = 64 << 10;

    /// <summary>How many subqueries are being evaluated within each other on this thread.</summary>
    private static readonly ThreadLocal<int> Depth = new();

    private readonly SubQueryKind _kind;
    private readonly Relation _rows;
    private readonly OuterColumns _outer;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;
    private readonly Lock _lock = new();
    private readonly Dictionary<object?[], SubQueryResult> _cachedResults = new(RowEqualityComparer.Instance);
    private long _cachedBytes;
    private SubQueryResult? _uncorrelatedResult;

    private SubQueries(SubQueryKind kind, Relation rows, OuterColumns outer, FunctionCatalog functions, Run run)
    {
        _kind = kind;
        _rows = rows;
        _outer = outer;
        _functions = functions;
        _run = run;
        if (!outer.IsUsed)
        {
            run.ScheduleAtStart(async () => _uncorrelatedResult = await ExecuteAsync(run.OpenReservation()));
        }
    }

    /// <param name="value">The left operand of IN.</param>
    /// <param name="rows">The planned query.</param>
    /// <exception cref="SqlException">The subquery has several columns.</exception>
    public static Computed Plan(
        SubQuery query, Expression? value, Relation rows, OuterColumns outer, FunctionCatalog functions, Run run)
    {
        if (query.Kind != SubQueryKind.Exists && rows.Selectable.Count != 1)
        {
            throw SqlError.Of(
                SqlError.SyntaxError,
                $"A query in the place of a value needs one column, and this has {rows.Selectable.Count}: {query.Text}");
        }

        var results = new SubQueries(query.Kind, rows, outer, functions, run);
        var outerCount = outer.Arguments.Count;
        Expression[] operand = value is null ? [] : [value];
        return new Computed(
            $"{query.Kind} ({query.Text})",
            [.. outer.Arguments, .. operand],
            arguments => results.Compile([.. arguments.Take(outerCount)], arguments.Skip(outerCount).FirstOrDefault()));
    }

    private Compiled Compile(Compiled[] arguments, Compiled? value)
    {
        SubQueryResult GetResult(object?[] row) =>
            _uncorrelatedResult ?? GetOrComputeResult(Parts.EvaluateAll(arguments, row));
        if (_kind == SubQueryKind.Exists)
        {
            return new Compiled(SqlType.Boolean, row => GetResult(row).Values.Count > 0);
        }

        var type = _rows.Selectable[0].Type;
        switch (_kind)
        {
            case SubQueryKind.Value:
                return new Compiled(type, row => GetResult(row).Values is [var single] ? single : null);
            case SubQueryKind.Array:
                return new Compiled(new ArrayType(type), row => GetResult(row).Values);
        }

        var unified = _functions.Dialect.Unify(value!, new Compiled(type, row => row[0]), "IN")?.Values
            ?? throw new SqlException($"IN cannot compare {value!.Type} with the {type} that the query gives.");
        var operand = unified[0];
        var item = unified[1];
        if (_functions.Dialect.Rules.HasThreeValuedLogic)
        {
            return new Compiled(SqlType.Boolean, row => GetResult(row).Contains(operand.Evaluate(row), item));
        }

        return new Compiled(
            SqlType.Boolean,
            row => operand.Evaluate(row) is { } wanted && GetResult(row).Contains(wanted, item) == true);
    }

    private SubQueryResult GetOrComputeResult(object?[] arguments)
    {
        lock (_lock)
        {
            if (_cachedResults.TryGetValue(arguments, out var cached))
            {
                return cached;
            }

            // Everything that the subquery reads is in memory, so this does not block.
            _outer.Values = arguments;
            using var reservation = _run.OpenReservation();
            var result = ExecuteWithStackCheck(reservation);
            var bytes = reservation.Bytes + Sizes.Of(arguments) + (3 * Sizes.Entry);
            reservation.Dispose();
            ReserveCacheSpace(bytes);
            if (!_outer.ReadsChangingRows)
            {
                _cachedResults[arguments] = result;
            }

            return result;
        }
    }

    /// <summary>Clears the cache first if it is full. The caller holds the lock.</summary>
    private void ReserveCacheSpace(long bytes)
    {
        var maxBytes = Math.Min(MaxCachedBytes, _run.Topics.Memory.MaxBytes / CacheBudgetDivisor);
        if (_cachedResults.Count == MaxCachedResults || _cachedBytes + bytes > maxBytes)
        {
            _cachedResults.Clear();
            _run.Memory.Add(-_cachedBytes);
            _cachedBytes = 0;
        }

        _run.Memory.Add(bytes);
        _cachedBytes += bytes;
    }

    /// <summary>
    /// Runs the subquery after checking for free stack. The parser's nesting limit is not enough, because each query of
    /// a WITH clause can use the previous one as a subquery, nesting deeply at run time only.
    /// </summary>
    private SubQueryResult ExecuteWithStackCheck(Run.Holding reservation)
    {
        // The first two nesting levels always fit on the stack. Deeper levels require 8 free blocks of 64 KiB. Together
        // with the runtime's own reserve, that is enough to evaluate the longest allowed expression.
        const int UncheckedLevels = 2, RequiredBlocks = 8;
        try
        {
            Depth.Value++;
            if (Depth.Value > UncheckedLevels && !HasFreeStack(RequiredBlocks))
            {
                throw SqlError.Of(SqlError.StatementTooComplex, "stack depth limit exceeded");
            }

            return ExecuteAsync(reservation).GetAwaiter().GetResult();
        }
        finally
        {
            Depth.Value--;
        }
    }

    /// <summary>
    /// Whether the given number of 64 KiB blocks is free on the stack. The runtime can only report whether 128 KiB are
    /// free, so this method allocates one block on the stack and repeats the check recursively.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoOptimization | MethodImplOptions.NoInlining)]
    private static bool HasFreeStack(int blocks)
    {
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            return false;
        }

        var blockBytes = blocks > 0 ? StackBlockBytes : 0;
        Span<byte> block = stackalloc byte[blockBytes];
        return block.IsEmpty || HasFreeStack(blocks - 1);
    }

    /// <exception cref="SqlException">A scalar subquery returns more than one row.</exception>
    private async Task<SubQueryResult> ExecuteAsync(Run.Holding reservation)
    {
        var values = new List<object?>();
        await foreach (var row in _rows.Read())
        {
            if (_kind == SubQueryKind.Exists)
            {
                return new SubQueryResult([true]);
            }

            if (values.Count > 0 && _kind == SubQueryKind.Value)
            {
                throw SqlError.Of(
                    SqlError.CardinalityViolation, "A query in the place of a value has more than one row.");
            }

            reservation.Add(row);
            values.Add(row[0]);
        }

        return new SubQueryResult(values);
    }

    /// <summary>The result of one run of the subquery.</summary>
    private sealed class SubQueryResult(List<object?> values)
    {
        private HashSet<object?[]>? _set;

        public List<object?> Values => values;

        /// <param name="cast">Casts a value, passed as a one-column row, to the type used for the comparison.</param>
        /// <returns>Null if a NULL makes the result unknown, as in three-valued logic.</returns>
        public bool? Contains(object? wanted, Compiled cast)
        {
            if (values.Count == 0)
            {
                return false;
            }

            if (wanted is null)
            {
                return null;
            }

            if (Volatile.Read(ref _set) is null)
            {
                lock (values)
                {
                    _set ??= new HashSet<object?[]>(
                        values.Select(value => new[] { cast.Evaluate([value]) }), RowEqualityComparer.Instance);
                }
            }

            if (_set!.Contains([wanted]))
            {
                return true;
            }

            return _set.Contains([null]) ? null : false;
        }
    }
}
