using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Transactions;

/// <summary>One call of the coordinator: its time, and where its effects go.</summary>
/// <param name="Now">Monotonic, for deadlines in memory.</param>
/// <param name="WallTime">For timestamps that are stored.</param>
internal readonly record struct TransactionStep(DateTimeOffset Now, DateTimeOffset WallTime, CoordinatorEffects Effects)
{
    public long WallTimeMs => WallTime.ToUnixTimeMilliseconds();

    /// <summary>Appends the current state of a transactional id, and sets its update time.</summary>
    public void AppendState(Transaction transaction)
    {
        transaction.UpdateMs = WallTimeMs;
        Effects.Append(TransactionRecords.Of(transaction));
    }
}

/// <summary>The kinds of timers that the transaction coordinator sets.</summary>
internal static class TransactionTimers
{
    /// <summary>The coordinator-wide timer that aborts transactions which have timed out.</summary>
    public static readonly TimerName Timeouts = new("transaction-timeouts", "");

    /// <summary>The coordinator-wide timer that removes expired transactional ids.</summary>
    public static readonly TimerName Expiry = new("transaction-expiry", "");

    /// <summary>The timer that limits how long requests wait for the previous transaction of their id to end.</summary>
    public const string Waiting = "transaction-waiting";

    public static TimerName WaitingOf(string transactionalId) => new(Waiting, transactionalId);
}
