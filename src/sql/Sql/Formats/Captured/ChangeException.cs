namespace Milena.Sql.Formats;

/// <summary>A record of a captured table is not a row of that table as it was declared.</summary>
/// <param name="reason">Continues "a record is dropped because", and quotes no value.</param>
/// <param name="column">Null if the cause concerns the whole record.</param>
internal sealed class ChangeException(string reason, string? column = null, Exception? cause = null)
    : FormatException(column is null ? reason : $"{column}: {reason}", cause)
{
    public string Reason => reason;

    public string? Column => column;
}
