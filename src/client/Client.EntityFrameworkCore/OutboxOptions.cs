namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// How the outboxes of an application are sent. The options are read and checked when the host starts.
/// </summary>
public sealed class OutboxOptions
{
    /// <summary>
    /// How often the relay looks for records that it was not notified of, such as those that another instance has left
    /// behind. From 1 ms to 1 day; 1 s by default. A commit in this process wakes the relay at once.
    /// </summary>
    public TimeSpan PollInterval { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The duration of the sending instance's lease. If that instance is killed, the others wait this long before they
    /// take over. Brokers have a third of this time to acknowledge a record. From 1 s to 1 day, and must be the same in
    /// all instances; 30 s by default.
    /// </summary>
    public TimeSpan Lease { get; set; } = TimeSpan.FromSeconds(30);
}
