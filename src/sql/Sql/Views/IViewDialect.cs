using System.Buffers;
using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>
/// What a dialect adds to the planning of views. The defaults suit a dialect without types and functions of its own.
/// </summary>
internal interface IViewDialect
{
    /// <summary>Writes a value of one of the dialect's own .NET types.</summary>
    /// <param name="isKey">Whether equal values must get equal bytes, even if they are shown differently.</param>
    void Write(object value, IBufferWriter<byte> to, bool isKey) =>
        throw new InvalidOperationException($"{value.GetType()} is no SQL value.");

    object Read(ref ReadOnlySpan<byte> from) =>
        throw new InvalidDataException("The state has a value of another dialect.");

    /// <summary>A point in time in milliseconds since 1970, rounded up.</summary>
    long MillisecondsOf(object time) => (long)time;

    /// <summary>Whether a call can give another result for the same arguments.</summary>
    bool IsVolatile(Call call) => false;

    /// <summary>Whether a text, if it is read as a time, depends on the clock.</summary>
    bool IsRelativeTime(string text) => false;

    /// <summary>Recognizes an expression that rounds or shifts a time.</summary>
    /// <returns>
    /// The time operand, and the most milliseconds by which the result can precede it; null for other expressions.
    /// </returns>
    (Expression Time, long EarlierMs)? FindShift(Expression expression, Scope scope) => null;

    /// <summary>Recognizes a call that lists the starts of the hopping windows that hold a time.</summary>
    /// <returns>Null for other calls.</returns>
    HopSlices? FindHopSlices(Call call, Scope scope) => null;

    /// <summary>
    /// The incremental form of one of the dialect's own aggregate functions; null to compute it from all rows of a
    /// group.
    /// </summary>
    RunningAggregate? FindRunning(Call call, Aggregation aggregation, AggregateSlot slot) => null;

    /// <summary>Plans window functions that share their partitions and their order.</summary>
    /// <param name="calls">Their arguments are columns or constants.</param>
    IEnumerable<WindowStep> PlanWindows(
        IReadOnlyList<Call> calls, IComparer<object?[]> order, Scope scope, FunctionCatalog functions, Run run) =>
        throw new SqlException("Only PostgreSQL's dialect has functions with OVER.");
}

/// <summary>Window functions that one step computes.</summary>
/// <param name="Calls">Each function's index among the planned calls, and its result type.</param>
/// <param name="ResultsOf">Converts an output value of <paramref name="Window"/> to the functions' results.</param>
/// <param name="ReadsAll">Whether every change causes its whole partition to be recomputed.</param>
internal sealed record WindowStep(
    IReadOnlyList<(int Index, SqlType Type)> Calls,
    RowWindow<object?[], object?[]> Window,
    Func<object?[], object?[]> ResultsOf,
    bool ReadsAll);
