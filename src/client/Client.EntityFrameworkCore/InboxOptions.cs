namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// How long the inboxes of an application remember records. The options are read and checked when the host starts.
/// </summary>
public sealed class InboxOptions
{
    /// <summary>
    /// How long a handled record is remembered. A record that is redelivered after this time is handled again. Must be
    /// positive. The default is 14 days, twice the default retention of topics. <see cref="TimeSpan.MaxValue"/>
    /// remembers records forever.
    /// </summary>
    public TimeSpan Retention { get; set; } = TimeSpan.FromDays(14);
}
