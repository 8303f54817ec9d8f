using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Outages;

/// <summary>A state in which a server takes no record.</summary>
public enum Outage
{
    ReadOnly,
    Full,
    Slow,
    Gone,

    /// <summary>An error that the sink has no rule for.</summary>
    Unknown,
}

/// <param name="EndAsync">Makes the server work again.</param>
/// <param name="Settings">
/// For an outage that needs a task with other settings, such as a short timeout, or a new connection.
/// </param>
internal sealed record ActiveOutage(Func<Task> EndAsync, (string Name, string Value)[]? Settings = null)
{
    public static ActiveOutage Until(Action end, (string Name, string Value)[]? settings = null) => new(
        () =>
        {
            end();
            return Task.CompletedTask;
        },
        settings);
}

/// <summary>A sink and its server, with an empty table, index or bucket for the topic <c>orders</c>.</summary>
internal abstract class SinkTarget
{
    public abstract SinkConnector Connector { get; }

    public abstract IEnumerable<(string Name, string Value)> Settings { get; }

    /// <summary>
    /// A record whose id is its offset. The server does not take a bad one: its <c>number</c> is a text.
    /// </summary>
    public virtual SinkRecord Record(int id, bool isBad) => new(
        new RecordOrigin("orders", 0, id),
        null,
        $"{id}",
        null,
        new Dictionary<object, object?> { ["id"] = (long)id, ["number"] = isBad ? "n/a" : 1L },
        DateTimeOffset.UnixEpoch);

    public abstract Task<ActiveOutage> BeginAsync(Outage outage);

    /// <summary>The ids that the server has, each as often as it has it.</summary>
    /// <param name="last">The id that was written last.</param>
    public abstract Task<IEnumerable<int>> ReadIdsAsync(int last);
}
