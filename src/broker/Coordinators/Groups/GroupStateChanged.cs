namespace Milena.Coordinators.Groups;

/// <summary>
/// Published on the event stream of the coordinator's node when a request of a member or a timer has changed a group's
/// state, and the records behind that state are committed. A coordinator that has loaded its log publishes the state of
/// each group that has members.
/// </summary>
public sealed record GroupStateChanged(string GroupId, GroupState State);
