using Milena.Operations.Mirrors.Back;

namespace Milena.Operations.Mirrors.Migrations;

/// <summary>
/// The transactional ids with which 0.3.0 replays transactions at the source. They do not name the outcome. A failback
/// finishes their open transactions, and begins no new ones.
/// </summary>
internal static class SlotsWithoutOutcome
{
    public const string Outcome = "";

    /// <returns>Why an open transaction cannot be finished; null if all can.</returns>
    public static string? FindObstacle(SourceTail tail) => tail.OpenTransactions
        .Where(open => open is { Writer.Slot.Outcome: Outcome, OwnProducer: null })
        .Select(open =>
            $"the transaction from offset {open.FirstOffset} is open on the source, and its records here were removed meanwhile.")
        .FirstOrDefault();
}
