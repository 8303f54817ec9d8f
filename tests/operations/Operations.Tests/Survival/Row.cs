using Milena.Model;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Survival.Workloads;

namespace Milena.Operations.Tests.Survival;

/// <summary>One application of a feature, and what the manual promises for it.</summary>
/// <param name="Id">The name of its topic, and its name in the variable <c>FEATURES</c>.</param>
internal sealed record Row(
    StatefulFeature Feature, string Id, string Title, ResultKind Result, Func<string, Deployment, Workload> Create)
{
    public Hazards RepeatsAfter { get; init; }

    /// <summary>The events that do not concern the feature.</summary>
    public Column[] Skips { get; init; } = [];

    public bool RefusesPartitions { get; init; }

    public Column[] StopsAt { get; init; } = [];

    /// <summary>The events at which it depends on what was lost whether the application stops.</summary>
    public Column[] MayStopAt { get; init; } = [];

    public Remedy? Remedy { get; init; }
}

/// <summary>What continues an application that has stopped.</summary>
/// <param name="Text">As the manual shows it.</param>
/// <param name="Pattern">Finds the command in the application's error.</param>
/// <param name="KeepsState">Whether the results of deleted orders stay.</param>
internal sealed record Remedy(string Text, string Pattern, bool KeepsState = false);

/// <summary>Decides what becomes of a result when its order vanishes from the topic.</summary>
internal enum ResultKind
{
    /// <summary>It is outside the cluster, and stays.</summary>
    External,

    /// <summary>It outlasts a deletion of the order, but may be lost together with it.</summary>
    Stored,

    /// <summary>It always equals what the topic has.</summary>
    Derived,

    /// <summary>It is the topic. Lost orders are read again from outside the cluster.</summary>
    Imported,
}

/// <summary>The causes for which an application may book an order twice.</summary>
[Flags]
internal enum Hazards
{
    None = 0,

    /// <summary>Affects the orders since the last commit.</summary>
    Crash = 1,

    /// <summary>Affects the orders since the backup began.</summary>
    LiveBackup = 2,

    /// <summary>Affects the orders since the mirror was in sync.</summary>
    MirrorLag = 4,

    Uncommitted = Crash | LiveBackup | MirrorLag,
}
