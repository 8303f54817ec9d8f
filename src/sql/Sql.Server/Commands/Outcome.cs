namespace Milena.Sql.Server.Commands;

/// <summary>The result of a statement.</summary>
/// <param name="CommandId">The ID from <see cref="Commands.CommandId"/>.</param>
/// <param name="Number">
/// The statement's offset in the command topic; -1 if it changed nothing and so was not written.
/// </param>
/// <param name="Status">
/// The ksqlDB status: SUCCESS, ERROR, or QUEUED if this node has not applied the statement yet.
/// </param>
/// <param name="Message">The message for the user.</param>
/// <param name="QueryId">The id of the query that the statement started; null if it started none.</param>
internal sealed record Outcome(string CommandId, long Number, string Status, string Message, string? QueryId = null)
{
    /// <summary>Warnings about a statement that succeeded, one per line; null if there are none.</summary>
    public string? Warning { get; init; }

    public const string Success = "SUCCESS";
    public const string Error = "ERROR";
    public const string Queued = "QUEUED";
}
