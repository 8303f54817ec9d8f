using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>The rules for the queries of a file, which have no command topic for their marks and rebuilds.</summary>
internal static class FileQueryRecovery
{
    public static SqlException CreateStopError(Plan query, Mismatch mismatch, SqlOptions options) =>
        new($"{query.Sink.Name} cannot be kept current: {mismatch.Reason}. Stop the servers, "
            + $"{DescribeReset(query, options)}, and start them again.");

    /// <summary>Without marks, only the operator knows whether a fork is newer than the query's state.</summary>
    /// <returns>Null if no fork is waiting to be accepted.</returns>
    public static SqlException? FindForkError(StateCheck check, SqlOptions options)
    {
        var query = check.Query;
        if (options.QueriesFile is null || !query.IsCumulative)
        {
            return null;
        }

        // Only a copy of another topic's log counts. A failback or a quorum recovery forks a topic in its place.
        var newest = check.Logs.Values.Where(log => log.History.LogId != log.History.TopicId)
            .MaxBy(log => log.History.Version.ForkId);
        if (newest is null || newest.History.Version.ForkId <= options.AcceptedForkId)
        {
            return null;
        }

        return new SqlException(
            $"The state of {query.Sink.Name} may not fit the topic {newest.Name}, which comes from a restore or a "
                + "forced cutover. To continue, though records may be missing or count twice, start the servers with "
                + $"{KnownSettings.AcceptedFork}={newest.History.Version.ForkId}. To start without the old results, "
                + $"first {DescribeReset(query, options)}.");
    }

    public static string DescribeReset(Plan query, SqlOptions options) =>
        $"delete the topic {query.Sink.Topic} and the group {options.GroupOf(query)} with its topics";
}
