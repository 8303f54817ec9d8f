using Milena.Model;
using Milena.Sql.Formats;

namespace Milena.Sql.Execution;

/// <summary>Why a query cannot use a record of a source. No cause quotes the record, because users who may not read it see the status.</summary>
internal static class DropCauses
{
    /// <param name="source">Null for an internal topic.</param>
    public static DropCause Unreadable(Source? source, bool isKey, Exception error)
    {
        var field = error as FieldException;
        var wanted = field?.Type.ToString() ?? (isKey ? source?.KeyFormat : source?.ValueFormat) ?? "a row";
        return new DropCause($"its {(isKey ? "key" : "value")} cannot be read as {wanted}", field?.Field);
    }

    /// <inheritdoc cref="Unreadable" path="/param[@name='source']"/>
    public static DropCause NoTime(Source? source) => new("it has no time from 1970 on", source?.TimeColumn);
}
