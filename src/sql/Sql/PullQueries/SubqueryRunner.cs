using System.Runtime.CompilerServices;
using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// Runs a subquery of an expression: once, or once for each combination of the values that it takes from the outer
/// rows.
/// </summary>
/// <remarks>Several readers may evaluate it at the same time.</remarks>
internal sealed class SubqueryRunner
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
    private readonly Run _run;
    private readonly Lock _lock = new();
    private readonly Dictionary<object?[], SubqueryResult> _cachedResults = new(RowEqualityComparer.Instance);
    private long _cachedBytes;
    private SubqueryResult? _uncorrelatedResult;

    public SubqueryRunner(SubQueryKind kind, Relation rows, OuterColumns outer, Run run)
    {
        _kind = kind;
        _rows = rows;
        _outer = outer;
        _run = run;
        if (!outer.IsUsed)
        {
            run.ScheduleAtStart(async () => _uncorrelatedResult = await ExecuteAsync(run.OpenReservation()));
        }
    }

    /// <param name="arguments">Compute the values that the subquery reads from the outer row.</param>
    public SubqueryResult GetResult(Compiled[] arguments, object?[] outerRow) =>
        _uncorrelatedResult ?? GetOrComputeResult(Parts.EvaluateAll(arguments, outerRow));

    private SubqueryResult GetOrComputeResult(object?[] arguments)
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
    private SubqueryResult ExecuteWithStackCheck(Run.Holding reservation)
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
    private async Task<SubqueryResult> ExecuteAsync(Run.Holding reservation)
    {
        var values = new List<object?>();
        await foreach (var row in _rows.Read())
        {
            if (_kind == SubQueryKind.Exists)
            {
                return new SubqueryResult([true]);
            }

            if (values.Count > 0 && _kind == SubQueryKind.Value)
            {
                throw SqlError.Of(
                    SqlError.CardinalityViolation, "A query in the place of a value has more than one row.");
            }

            reservation.Add(row);
            values.Add(row[0]);
        }

        return new SubqueryResult(values);
    }
}
