namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// How long the inboxes of an application remember records. The options are read and checked when the host starts.
/// </summary>
public sealed class InboxOptions
{
    /// <summary>
    /// A record that comes again later than this after it was handled is handled again. More than zero; by default 14
    /// days, which is twice as long as topics keep records by default. <see cref="TimeSpan.MaxValue"/> remembers for
    /// ever.
    /// </summary>
    public TimeSpan Retention { get; set; } = TimeSpan.FromDays(14);
}
