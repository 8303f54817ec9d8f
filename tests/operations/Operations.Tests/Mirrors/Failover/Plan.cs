using System.Globalization;

namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>
/// The source is the cluster that a mirror follows, and the target the one that runs it. Writers use the active one of
/// both.
/// </summary>
internal enum StepKind
{
    /// <summary>PRODUCER TOPIC COUNT. A transactional producer leaves its transaction open.</summary>
    Write,

    /// <summary>PRODUCER.</summary>
    Commit,

    /// <summary>PRODUCER.</summary>
    Abort,

    /// <summary>PRODUCER: a new instance takes its place. No switch restarts a producer.</summary>
    Renew,

    /// <summary>APPLICATION: processes all that it can read.</summary>
    Run,

    /// <summary>APPLICATION: a group runs at the target from now on, although its topic still follows.</summary>
    Move,

    /// <summary>A member of the share group joins at the target, and stays until the switch has ended.</summary>
    Join,

    /// <summary>TOPIC COUNT: the link passes only so many more offsets of each partition.</summary>
    Lag,

    /// <summary>No topic lags any more.</summary>
    Heal,

    /// <summary>
    /// Waits until the mirror has copied all that the link passes, in the direction in which it copies.
    /// </summary>
    Sync,

    /// <summary>TOPIC.</summary>
    AddPartition,

    /// <summary>Waits for the active cluster's cleaner.</summary>
    Compact,

    /// <summary>Processes the repartition topic, and deletes what is processed.</summary>
    Purge,

    /// <summary><c>source</c> or <c>target</c>: the node is killed, and starts again.</summary>
    Kill,

    /// <summary><c>source</c> or <c>target</c>: the node stops in order, and starts again.</summary>
    Restart,

    /// <summary>The source is gone for good.</summary>
    LoseSource,

    /// <summary><c>mirror switch --all</c>.</summary>
    Switch,

    /// <summary><c>mirror switch --all --now</c>.</summary>
    Force,

    /// <summary><c>mirror back</c>.</summary>
    Back,

    /// <summary><c>mirror back --finish</c>.</summary>
    Finish,

    /// <summary><c>mirror stop</c>.</summary>
    Stop,

    /// <summary>The target becomes the source of a new cluster.</summary>
    Mirror,
}

internal sealed record Step(StepKind Kind, IReadOnlyList<string> Arguments)
{
    public string Subject => Arguments[0];

    public int Count => int.Parse(Arguments[^1], CultureInfo.InvariantCulture);

    public static Step Parse(string text)
    {
        var words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return new Step(Enum.Parse<StepKind>(words[0]), words[1..]);
    }

    public override string ToString() => string.Join(' ', [$"{Kind}", .. Arguments]);
}

/// <summary>What one run does, written as in <c>group share: Write plain orders 5; Run group; Switch</c>.</summary>
internal sealed record Plan(IReadOnlyList<string> Applications, IReadOnlyList<Step> Steps)
{
    public static Plan Parse(string text)
    {
        const StringSplitOptions Trimmed = StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries;
        var parts = text.Split(':');
        return new Plan(parts[0].Split(' ', Trimmed), [.. parts[1].Split(';', Trimmed).Select(Step.Parse)]);
    }

    public override string ToString() => $"{string.Join(' ', Applications)}: {string.Join("; ", Steps)}";
}
