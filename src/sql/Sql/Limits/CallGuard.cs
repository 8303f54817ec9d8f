namespace Milena.Sql.Limits;

/// <summary>Reserves the memory for one call site in a plan: a function, an operator or a cast. Thread-safe.</summary>
/// <remarks>
/// During a call, the guard reserves a multiple of the arguments' size, plus what the function declares with
/// <see cref="Reserve"/>. The size of the largest result stays reserved until the statement ends, because the call site
/// does not know how long its row lives.
/// </remarks>
internal sealed class CallGuard(Growth growth)
{
    /// <summary>
    /// Calls that allocate less than this are not charged to the budget. That is safe, because each thread runs only
    /// one call at a time.
    /// </summary>
    private const int SmallCallBytes = 64 << 10;

    /// <summary>Results up to this size are not reserved separately; they count as part of the plan's memory.</summary>
    private const int SmallResultBytes = 1 << 10;

    private const int PersistentWorstCaseDivisor = 16;

    [ThreadStatic]
    private static Frame _frame;

    /// <summary>
    /// The budget that was current during planning. Null for a persistent query, which is planned once but gets a new
    /// budget each time it is started.
    /// </summary>
    private readonly StatementBudget? _planningBudget = StatementBudget.Current;
    private readonly Lock _gate = new();
    private StatementBudget? _resultBudget;
    private long _reservedResultBytes;

    /// <summary>Whether the guard reserves memory for the results of calls.</summary>
    public bool CountsResults { get; init; } = true;

    private StatementBudget? Budget => _planningBudget ?? StatementBudget.Current;

    /// <summary>
    /// Declares bytes that the running call is about to allocate, besides those of its <see cref="Growth"/>.
    /// </summary>
    /// <exception cref="SqlException">The memory budget is exhausted.</exception>
    public static void Reserve(long bytes) => _frame.Add(bytes);

    /// <summary>
    /// As <see cref="Reserve"/>, for an estimate that covers mostly short-lived objects, or is far too high for most
    /// arguments.
    /// </summary>
    /// <remarks>
    /// A persistent query reserves only a fraction of the estimate. If an overestimate made it fail on a record, it
    /// would fail on that record again after every restart.
    /// </remarks>
    public static void ReserveWorstCase(long bytes)
    {
        if (_frame.Guard?.Budget is { IsPersistent: true })
        {
            bytes /= PersistentWorstCaseDivisor;
        }

        Reserve(bytes);
    }

    /// <summary>Declares the length that the string being built by the running call is about to reach.</summary>
    /// <exception cref="SqlException">The budget lacks the memory for the text and its builder.</exception>
    public static void ReserveText(long length)
    {
        ref var frame = ref _frame;
        if (length > frame.TextLength)
        {
            frame.Add(2 * sizeof(char) * (length - frame.TextLength));
            frame.TextLength = length;
        }
    }

    /// <summary>Guards a conversion, unless the values of its type are always small.</summary>
    public static Func<object, object?> GuardConversion(
        SqlType? from, Func<object, object?> convert, Growth growth = Growth.Usual)
    {
        if (from is null || Sizes.IsFixed(from))
        {
            return convert;
        }

        var guard = new CallGuard(growth);
        return value => guard.Call(value, convert, static (argument, body) => body(argument));
    }

    /// <exception cref="SqlException">The budget lacks the memory for the call or its result.</exception>
    public object? Call<TArguments, TState>(TArguments arguments, TState state, Func<TArguments, TState, object?> body)
        where TArguments : class
    {
        _planningBudget?.Cancellation.ThrowIfCancellationRequested();
        if (growth == Growth.None)
        {
            return body(arguments, state);
        }

        object? result;
        ref var frame = ref _frame;
        var outer = frame;
        frame = new Frame { Guard = this };
        try
        {
            frame.Add((int)growth * Sizes.Of(arguments));
            result = body(arguments, state);
        }
        finally
        {
            frame.Budget?.Add(-frame.ReservedBytes);
            frame = outer;
        }

        return CountsResults ? ReserveResult(result) : result;
    }

    /// <summary>Reserves the size of a result of this call site, and returns the result.</summary>
    public object? ReserveResult(object? result)
    {
        ReserveResultBytes(Sizes.Of(result));
        return result;
    }

    /// <summary>Reserves bytes until the statement ends, unless this call site has already reserved as many.</summary>
    public void ReserveResultBytes(long bytes)
    {
        if (bytes <= SmallResultBytes || Budget is not { } budget)
        {
            return;
        }

        lock (_gate)
        {
            var reservedBytes = _resultBudget == budget ? _reservedResultBytes : 0;
            if (bytes > reservedBytes)
            {
                budget.Add(bytes - reservedBytes);
                _resultBudget = budget;
                _reservedResultBytes = bytes;
            }
        }
    }

    /// <summary>The memory accounting of the call that is running on the current thread.</summary>
    private struct Frame
    {
        public CallGuard? Guard;
        public StatementBudget? Budget;
        public long TextLength;
        public long ReservedBytes;
        private long _declaredBytes;

        public void Add(long bytes)
        {
            _declaredBytes += bytes;
            if (_declaredBytes - ReservedBytes > SmallCallBytes && Guard?.Budget is { } budget)
            {
                budget.Cancellation.ThrowIfCancellationRequested();
                budget.Add(_declaredBytes - ReservedBytes);
                Budget = budget;
                ReservedBytes = _declaredBytes;
            }
        }
    }
}
