namespace Milena.Sql.Server.Commands;

/// <summary>The result of a statement.</summary>
/// <param name="CommandId">As <see cref="Commands.CommandId"/> names it.</param>
/// <param name="Number">
/// The statement's offset in the command topic; -1 if it changed nothing and so was not written.
/// </param>
/// <param name="Status">ksqlDB's word: SUCCESS, ERROR, or QUEUED while this node has not carried it out.</param>
/// <param name="Message">The message for the user.</param>
/// <param name="QueryId">The id of the query that the statement started; null if it started none.</param>
internal sealed record Outcome(string CommandId, long Number, string Status, string Message, string? QueryId = null)
{
    /// <summary>Warnings for the user, one in each line, although the statement succeeded.</summary>
    public string? Warning { get; init; }

    public const string Success = "SUCCESS";
    public const string Error = "ERROR";
    public const string Queued = "QUEUED";
}
