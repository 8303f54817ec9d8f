using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Outages;

/// <summary>The reason why a server can't accept any records.</summary>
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
/// If not null, the task is restarted with these overrides, for example to get a short timeout or a new connection.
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
    /// Creates a record whose ID equals its offset. A bad record has a string in <c>number</c>, which the server
    /// rejects.
    /// </summary>
    public virtual SinkRecord Record(int id, bool isBad) => new(
        new RecordOrigin("orders", 0, id),
        null,
        $"{id}",
        null,
        new Dictionary<object, object?> { ["id"] = (long)id, ["number"] = isBad ? "n/a" : 1L },
        DateTimeOffset.UnixEpoch);

    public abstract Task<ActiveOutage> BeginAsync(Outage outage);

    /// <summary>Reads the IDs stored on the server, including duplicates.</summary>
    /// <param name="last">The id that was written last.</param>
    public abstract Task<IEnumerable<int>> ReadIdsAsync(int last);
}
