namespace Milena.Operations.Mirrors;

/// <summary>The copiers that need nothing but clients. Before a cutover, they finish in this order.</summary>
internal static class MirrorCopiers
{
    public static IMirrorCopier[] Create() =>
    [
        new TopicCopier(),
        new Back.FailbackCopier(),
        new Failover.SiteRoleCopier(),
        new Access.AccessCopier(),
        new Groups.GroupSettingsCopier(),
        new Groups.OffsetCopier(),
    ];
}
