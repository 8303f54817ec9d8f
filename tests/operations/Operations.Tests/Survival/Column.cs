using Milena.Operations.Tests.Survival.Events;

namespace Milena.Operations.Tests.Survival;

/// <summary>An event in a cluster's life.</summary>
/// <param name="Id">Its name in the variable <c>EVENTS</c>.</param>
/// <param name="RunAsync">Starts the first site, and takes all applications through the event.</param>
internal sealed record Column(string Id, string Title, Func<Trial, Task> RunAsync, Hazards Hazard = Hazards.None)
{
    public static Column Restart { get; } = new("restart", "Crash and restart", NodeEvents.RestartAsync, Hazards.Crash);

    public static Column Restore { get; } =
        new("restore", "Backup under load, restore", NodeEvents.RestoreAsync, Hazards.LiveBackup);

    public static Column Cutover { get; } = new("cutover", "Planned cutover", SiteEvents.CutOverAsync);

    public static Column Failover { get; } = new("failover", "Failover", SiteEvents.FailOverAsync, Hazards.MirrorLag);

    public static Column Failback { get; } = new("failback", "Cutover, failback", FailbackEvents.FailBackAsync);

    public static Column FailbackAfterLoss { get; } =
        new("return", "Failover, failback", FailbackEvents.FailBackAfterLossAsync, Hazards.MirrorLag);

    public static Column Recreation { get; } = new("recreation", "Topic created again", TopicEvents.RecreateAsync);

    public static Column Partitions { get; } = new("partitions", "Partitions added", TopicEvents.AddPartitionsAsync);

    public static Column Pause { get; } = new("pause", "Long pause", NodeEvents.PauseAsync);

    public static Column Retention { get; } = new("retention", "Overtaken by retention", TopicEvents.OvertakeAsync);

    public static Column Upgrade { get; } =
        new("upgrade", $"Upgrade from {NodeEvents.EarlierRelease}", NodeEvents.UpgradeAsync);

    public static Column[] All { get; } =
    [
        Restart, Restore, Cutover, Failover, Failback, FailbackAfterLoss, Recreation, Partitions, Pause, Retention,
        Upgrade,
    ];
}
