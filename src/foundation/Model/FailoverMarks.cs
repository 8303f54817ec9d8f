namespace Milena.Model;

/// <summary>The marks of mirrored topics by which client, controller and supervisor agree on a failover.</summary>
internal static class FailoverMarks
{
    /// <summary>
    /// The id of the newest request. A forced cutover carries it as a setting, and the controller keeps it on the
    /// topics until they follow the source again.
    /// </summary>
    public const string Request = "failover.request";

    /// <summary>The id of the newest request for which connectors and queries were started.</summary>
    public const string Completed = "failover.completed";

    /// <summary>On one of the topics: what that request has started, and what it could not.</summary>
    public const string Report = "failover.report";
}
