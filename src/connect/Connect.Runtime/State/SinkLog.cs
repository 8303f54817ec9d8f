using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>The log from which a sink has got the records of one partition.</summary>
/// <remarks>When the topic holds another log, the sink gets a fork of its own at offset 0.</remarks>
/// <param name="OwnForkId">The id of the sink's own fork; 0 if it has read no other log.</param>
/// <param name="LastForkId">The highest fork id by which the sink's offsets have been shifted.</param>
internal sealed record SinkLog(Guid LogId, long OwnForkId = 0, long LastForkId = 0)
{
    /// <summary>
    /// A fork's id is a time in seconds, and its offset shift is the id times this factor. No partition receives this
    /// many records per second, so the shifted offsets of two forks cannot overlap. Shifted offsets have 18 digits.
    /// </summary>
    public const long ShiftPerId = 100_000_000;

    /// <summary>Returns what the sink knows once it reads the topic as it is now.</summary>
    public SinkLog AdvanceTo(LogHistory topic, DateTimeOffset now)
    {
        var log = topic.Continues(LogId) ? this : AddOwnFork(now);
        return log with
        {
            LogId = topic.LogId == Guid.Empty ? LogId : topic.LogId,
            LastForkId = log.ListForks(topic.Forks).Select(fork => fork.Id).Append(LastForkId).Max(),
        };
    }

    /// <summary>Makes all records count as new, even if this worker's clock is behind.</summary>
    public SinkLog AddOwnFork(DateTimeOffset now)
    {
        var id = Math.Max(Math.Max(now.ToUnixTimeSeconds(), TopicForks.MinId), LastForkId + 1);
        return this with { OwnForkId = id, LastForkId = id };
    }

    public PartitionHistory CreateHistory(TopicForks forks, int partition) =>
        new(ListForks(forks).Select(fork => new PartitionFork(fork.GetStartOffset(partition), fork.Id * ShiftPerId)));

    /// <summary>The sink's own fork, and then the topic's, whose ids are raised above it where necessary.</summary>
    private IEnumerable<TopicFork> ListForks(TopicForks forks)
    {
        var id = OwnForkId;
        if (id != 0)
        {
            yield return new TopicFork(id, []);
        }

        foreach (var fork in forks.All)
        {
            id = Math.Max(fork.Id, id + 1);
            yield return fork with { Id = id };
        }
    }
}
