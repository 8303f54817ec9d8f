using System.Globalization;

namespace Milena.Model;

/// <summary>The role of a cluster for one topic.</summary>
internal enum SiteRole
{
    /// <summary>The cluster is the topic's only site.</summary>
    Active,

    /// <summary>The cluster is the active site, and a mirror in another cluster may take over.</summary>
    Followed,

    /// <summary>The broker has just started, and the mirror has not yet said whether it took over meanwhile.</summary>
    Unconfirmed,

    /// <summary>The topic is the read-only copy of a mirror.</summary>
    Mirrored,

    /// <summary>A restore of the topic is unfinished.</summary>
    Restoring,

    /// <summary>A mirror in another cluster has taken over.</summary>
    Superseded,
}

/// <summary>
/// Says whether a cluster is the active site of a topic. Schedulers, queries and connectors write only at that site.
/// </summary>
/// <param name="BrokerEpoch">
/// For <see cref="SiteRole.Followed"/>, the newest broker epoch that the mirror has confirmed. For
/// <see cref="SiteRole.Unconfirmed"/>, the epoch that it must confirm.
/// </param>
internal readonly record struct Standby(SiteRole Role, long BrokerEpoch = 0)
{
    /// <summary>The topic setting. Brokers derive the roles that are not stored when they describe it.</summary>
    public const string Setting = "milena.standby";

    /// <summary>The value of the setting while a restore is unfinished.</summary>
    public const string Restoring = "restoring";

    /// <summary>The value of the setting at a site whose mirror has taken over.</summary>
    public const string Superseded = "superseded";

    /// <summary>Whether a writer may start.</summary>
    public bool IsActive => Role is SiteRole.Active or SiteRole.Followed;

    /// <summary>Whether a writer that already runs must stop. The restart of one broker does not stop it.</summary>
    public bool StopsWriters => !IsActive && Role != SiteRole.Unconfirmed;

    /// <summary>Whether the setting may be given this value.</summary>
    public static bool CanStore(string value) =>
        value is "" or Restoring or Superseded || Parse(value).Role == SiteRole.Followed;

    /// <param name="value">Null or empty for a topic without the setting.</param>
    public static Standby Parse(string? value) => value?.Split(':') switch
    {
        ["followed", var epoch] when TryParseEpoch(epoch, out var number) => new(SiteRole.Followed, number),
        ["unconfirmed", var epoch] when TryParseEpoch(epoch, out var number) => new(SiteRole.Unconfirmed, number),
        ["mirrored"] => new(SiteRole.Mirrored),
        [Restoring] => new(SiteRole.Restoring),
        [Superseded] => new(SiteRole.Superseded),
        _ => new(SiteRole.Active),
    };

    /// <returns>Why writers wait, and what lets them continue; null at the active site.</returns>
    public string? Explain(string topic) => Role switch
    {
        SiteRole.Unconfirmed =>
            $"The broker has just started, and waits to hear whether a mirror has taken over the topic {topic}.",
        SiteRole.Mirrored => $"The topic {topic} is the read-only copy of a mirror until its cutover.",
        SiteRole.Restoring => $"The restore of the topic {topic} is unfinished. If it has stopped, run it again.",
        SiteRole.Superseded => $"Another cluster has taken over the topic {topic}. Finish a failback there, or "
            + $"continue here without one: milena config reset topic {topic} {Setting}",
        _ => null,
    };

    /// <summary>The value of the setting.</summary>
    public override string ToString() => Role switch
    {
        SiteRole.Followed => string.Create(CultureInfo.InvariantCulture, $"followed:{BrokerEpoch}"),
        SiteRole.Unconfirmed => string.Create(CultureInfo.InvariantCulture, $"unconfirmed:{BrokerEpoch}"),
        SiteRole.Mirrored => "mirrored",
        SiteRole.Restoring => Restoring,
        SiteRole.Superseded => Superseded,
        _ => "",
    };

    private static bool TryParseEpoch(string text, out long epoch) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out epoch);
}
