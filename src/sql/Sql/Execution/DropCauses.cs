using Milena.Platform;
using Milena.Sql.Formats;

namespace Milena.Sql.Execution;

/// <summary>
/// Creates the reasons why a query drops a source record. A reason never includes the record's contents, because the
/// query's status is visible to users who may not read the record.
/// </summary>
internal static class DropCauses
{
    /// <param name="source">The source of the record; null for an internal topic.</param>
    public static DropCause Unreadable(Source? source, bool isKey, Exception error)
    {
        if (error is ChangeException change)
        {
            return new DropCause(change.Reason, change.Column);
        }

        var field = error as FieldException;
        var part = isKey ? "key" : "value";
        var format = isKey ? source?.KeyFormat : source?.ValueFormat;
        var expected = field?.Type.ToString() ?? format ?? "a row";
        return new DropCause($"its {part} cannot be read as {expected}", field?.Field);
    }

    /// <inheritdoc cref="Unreadable" path="/param[@name='source']"/>
    public static DropCause NoTime(Source? source) => new("it has no time from 1970 on", source?.TimeColumn);
}
