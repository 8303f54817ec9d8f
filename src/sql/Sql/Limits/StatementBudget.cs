using Milena.Platform;

namespace Milena.Sql.Limits;

/// <summary>
/// The memory budget and cancellation token of one statement. The budget covers the statement's text, tokens, syntax
/// tree, plan and computed values. Thread-safe.
/// </summary>
/// <remarks>
/// The budget is ambient (async-local), so every parser and planner sees it. Stored statements are replayed without a
/// budget, because replay must not fail.
/// </remarks>
internal sealed class StatementBudget : IDisposable
{
    /// <summary>
    /// An allowance that each statement may use without reserving it. It lets ROLLBACK, CLOSE and TERMINATE run, and
    /// release memory, even when the shared budget is exhausted.
    /// </summary>
    public const int FreeBytes = 32 << 10;

    private static readonly AsyncLocal<StatementBudget?> Ambient = new();

    /// <summary>Persistent queries use this memory first, so that they and requests do not starve each other.</summary>
    private static readonly ServiceMemory PersistentQueryMemory = new(ServiceMemory.HeapBytes / 3);

    private readonly StatementBudget? _outer = Ambient.Value;
    private readonly MemoryAccount _account;
    private int _ownerCount = 1;
    private bool _hasReservedFreeBytes;
    private bool _hasEnded;

    private StatementBudget(ServiceMemory memory, MemoryAccount account)
    {
        Memory = memory;
        _account = account;
        account.Add(-FreeBytes);
        Ambient.Value = this;
    }

    /// <summary>Null outside of a statement, and in work that has outlived the statement that started it.</summary>
    public static StatementBudget? Current => Ambient.Value is { _hasEnded: false } budget ? budget : null;

    public ServiceMemory Memory { get; }

    public long Bytes => _account.Bytes;

    public bool IsPersistent => _account.IsLongLived;

    public CancellationToken Cancellation { get; set; }

    /// <summary>Sets the budget of the calling method, and of the work that it starts, until it is disposed.</summary>
    public static StatementBudget Begin(CancellationToken cancellation) =>
        Begin(Current?.Memory ?? ServiceMemory.OfProcess, cancellation);

    /// <inheritdoc cref="Begin(CancellationToken)"/>
    public static StatementBudget Begin(ServiceMemory memory, CancellationToken cancellation) =>
        new(memory, OpenAccount(memory, "The statement")) { Cancellation = cancellation };

    /// <summary>Sets the budget for one message of a session.</summary>
    public static StatementBudget Begin(ServiceMemory memory, MemoryAccount session, CancellationToken cancellation) =>
        new(memory, new MemoryAccount(memory, "The statement", session)) { Cancellation = cancellation };

    /// <summary>Opens an account for a part of the current statement. The caller disposes it.</summary>
    public static MemoryAccount OpenAccount(ServiceMemory memory, string owner) =>
        new(memory, owner, Current?._account);

    /// <summary>Sets the budget for one attempt of a persistent query.</summary>
    public static StatementBudget BeginPersistent(ServiceMemory memory) =>
        new(memory, new MemoryAccount(memory, "The query") { IsLongLived = true, Dedicated = PersistentQueryMemory });

    /// <summary>Checks for cancellation and reserves memory before a step of parsing or planning.</summary>
    /// <param name="bytes">The memory that the step allocates and retains until the statement ends.</param>
    /// <exception cref="SqlException">The budget lacks the bytes.</exception>
    /// <exception cref="OperationCanceledException">The statement is cancelled.</exception>
    public static void Step(long bytes = 0)
    {
        if (Current is { } budget)
        {
            budget.Cancellation.ThrowIfCancellationRequested();
            budget.Add(bytes);
        }
    }

    /// <inheritdoc cref="MemoryAccount.Add"/>
    public void Add(long bytes) => _account.Add(bytes);

    /// <summary>
    /// Keeps the statement's memory reserved for a prepared statement or cursor, until the returned handle is disposed.
    /// </summary>
    /// <param name="countsAll">
    /// Whether to also reserve the <see cref="FreeBytes"/> allowance, which adds up if a session retains many
    /// statements.
    /// </param>
    public IDisposable Retain(bool countsAll = false)
    {
        if (countsAll && !_hasReservedFreeBytes)
        {
            Add(FreeBytes);
            _hasReservedFreeBytes = true;
        }

        Interlocked.Increment(ref _ownerCount);
        return new Owner(this);
    }

    public void Dispose()
    {
        var hadEnded = Interlocked.Exchange(ref _hasEnded, true);
        if (!hadEnded)
        {
            Ambient.Value = _outer;
            // Release what was reserved ahead: a session may retain thousands of prepared statements, each far smaller
            // than the account's reservation step.
            _account.Trim();
            ReleaseOwner();
        }
    }

    private void ReleaseOwner()
    {
        if (Interlocked.Decrement(ref _ownerCount) == 0)
        {
            _account.Dispose();
        }
    }

    private sealed class Owner(StatementBudget budget) : IDisposable
    {
        private StatementBudget? _budget = budget;

        public void Dispose() => Interlocked.Exchange(ref _budget, null)?.ReleaseOwner();
    }
}
