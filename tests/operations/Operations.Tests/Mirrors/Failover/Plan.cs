using System.Globalization;

namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>
/// The steps of a plan. Words in capitals are a step's arguments. The source is the mirrored cluster, and the target
/// runs the mirror. Producers write to whichever of the two is active.
/// </summary>
internal enum StepKind
{
    /// <summary>PRODUCER TOPIC COUNT: writes records. A transactional producer leaves its transaction open.</summary>
    Write,

    /// <summary>PRODUCER: commits its open transaction.</summary>
    Commit,

    /// <summary>PRODUCER: aborts its open transaction.</summary>
    Abort,

    /// <summary>PRODUCER: replaces the producer with a new instance. A cutover alone never does that.</summary>
    Renew,

    /// <summary>APPLICATION: processes all that it can read.</summary>
    Run,

    /// <summary>APPLICATION: moves a group to the target while its topic is still being mirrored.</summary>
    Move,

    /// <summary>A member of the share group joins at the target, and stays until the switch has ended.</summary>
    Join,

    /// <summary>TOPIC COUNT: lets the mirror fetch only COUNT more offsets of each partition.</summary>
    Lag,

    /// <summary>Removes the limits set by <see cref="Lag"/>.</summary>
    Heal,

    /// <summary>
    /// Waits until the mirror has copied all records that it can reach, to the target or, during failback, to the
    /// source.
    /// </summary>
    Sync,

    /// <summary>TOPIC: adds a partition.</summary>
    AddPartition,

    /// <summary>Waits for the active cluster's cleaner.</summary>
    Compact,

    /// <summary>Processes the repartition topic, and deletes what is processed.</summary>
    Purge,

    /// <summary><c>source</c> or <c>target</c>: the node is killed, and starts again.</summary>
    Kill,

    /// <summary><c>source</c> or <c>target</c>: the node shuts down gracefully and starts again.</summary>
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
