namespace Milena.Sql.Server.Status;

/// <summary>Why the results of a query may be out of date.</summary>
/// <param name="State">The query's state in <c>milena_queries</c>.</param>
/// <param name="Predicate">Continues a sentence whose subject is the query.</param>
internal sealed record Staleness(string State, string Predicate)
{
    public static Staleness Terminated { get; } = new("terminated", "was terminated");

    public static Staleness Paused { get; } = new("paused", "is paused");

    public static Staleness Failed { get; } = new("failed", "has failed");

    public static Staleness LacksInput { get; } = new("failed", "reads a topic that does not exist");

    public static Staleness Rebuilding { get; } = new("rebuilding", "is being rebuilt");

    public static Staleness Waiting { get; } = new("waiting", "waits, and does not run");

    public static Staleness Starting { get; } = new("starting", "has not caught up with its input yet");

    public static Staleness Restoring { get; } = new("restoring", "is restoring its state");

    public static Staleness Behind { get; } = new("behind", "is behind its input");

    public static Staleness Stalled { get; } = new("stalled", "has made no progress for minutes");

    public static Staleness Unknown { get; } = new("unknown", "cannot be checked now");
}
