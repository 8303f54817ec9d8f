using Milena.Model;
using Milena.Sql.Formats;

namespace Milena.Sql.Execution;

/// <summary>
/// Why a query cannot use a record of a source. No cause quotes the record, because users who may not read it see the
/// status.
/// </summary>
internal static class DropCauses
{
    /// <param name="source">Null for an internal topic.</param>
    public static DropCause Unreadable(Source? source, bool isKey, Exception error)
    {
        var field = error as FieldException;
        var part = isKey ? "key" : "value";
        var format = isKey ? source?.KeyFormat : source?.ValueFormat;
        var expected = field?.Type.ToString() ?? format ?? "a row";
        return new DropCause($"its {part} cannot be read as {expected}", field?.Field);
    }

    /// <inheritdoc cref="Unreadable" path="/param[@name='source']"/>
    public static DropCause NoTime(Source? source) => new("it has no time from 1970 on", source?.TimeColumn);
}
