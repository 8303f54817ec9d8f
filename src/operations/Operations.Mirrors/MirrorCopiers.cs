namespace Milena.Operations.Mirrors;

/// <summary>The copiers that need nothing but clients. Before a cutover, they finish in this order.</summary>
internal static class MirrorCopiers
{
    public static IMirrorCopier[] Create(IReadOnlyList<Back.IFailbackPrerequisite> prerequisites) =>
    [
        new TopicCopier(),
        new Back.FailbackCopier(prerequisites),
        new Failover.SiteRoleCopier(),
        new Access.AccessCopier(),
        new Groups.GroupSettingsCopier(),
        new Groups.OffsetCopier(),
    ];
}
