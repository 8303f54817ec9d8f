using System.Collections.Immutable;
using Milena.Http;
using Milena.Platform;
using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>Hides the texts of a status, which may quote records, from clients that may not read the records.</summary>
internal static class StatusRedaction
{
    /// <summary>Only a permission for all topics covers this name.</summary>
    private const string AllTopics = "*";

    private const string Hidden = "The text is hidden, because it may quote records. "
        + "'milena connect status NAME' shows it to users who may read the connector's topics.";

    /// <param name="usedTopics">The topics that the connector has read or written so far.</param>
    public static bool MaySeeTexts(HttpCaller caller, ConnectorConfig connector, IEnumerable<string> usedTopics)
    {
        // Services pass statuses on to others, as in alerts.
        if (caller.Principal.Type == Principal.ServiceType)
        {
            return false;
        }

        // A user who may change the connector needs its errors, and could grant any permission anyway.
        if (caller.WouldAllow(Operation.Alter, Resource.Cluster))
        {
            return true;
        }

        var topics = usedTopics.Union(connector.Settings.ListOf(RunnerSettings.Topics)).ToList();
        var hasPattern = !string.IsNullOrEmpty(connector.Settings.GetValueOrDefault(RunnerSettings.TopicPattern));
        if (hasPattern || topics.Count == 0)
        {
            topics.Add(AllTopics);
        }

        return topics.TrueForAll(topic => caller.WouldAllow(Operation.Read, Resource.Topic(topic)));
    }

    /// <summary>Keeps states, times, counts, offsets and the subjects of notes.</summary>
    public static PluginStatus HideTexts(PluginStatus status) => status with
    {
        Trace = status.Trace is null ? null : Hidden,
        Retrying = status.Retrying is null ? null : status.Retrying with { Reason = Hidden },
        Dropped = status.Dropped is null ? null : status.Dropped with { Last = HideCause(status.Dropped.Last) },
        Notes = status.Notes.ToImmutableSortedDictionary(note => note.Key, _ => Hidden),
    };

    private static DropCause? HideCause(DropCause? cause)
    {
        if (cause is null || cause.Cause.StartsWith(DropCause.Deleted, StringComparison.Ordinal))
        {
            return cause;
        }

        return cause with { Cause = Hidden, Position = null };
    }
}
