namespace Milena.Sql.Server.Commands;

/// <summary>What became of a statement.</summary>
/// <param name="CommandId">As <see cref="Commands.CommandId"/> names it.</param>
/// <param name="Number">Its offset in the topic; -1 for one that changed nothing and so is not there.</param>
/// <param name="Status">ksqlDB's word: SUCCESS, ERROR, or QUEUED while this node has not carried it out.</param>
/// <param name="Message">For its user.</param>
/// <param name="QueryId">Of the query that it began; null for none.</param>
internal sealed record Outcome(string CommandId, long Number, string Status, string Message, string? QueryId = null)
{
    /// <summary>What its user should know though all went well.</summary>
    public string? Warning { get; init; }

    public const string Success = "SUCCESS";
    public const string Error = "ERROR";
    public const string Queued = "QUEUED";
}
