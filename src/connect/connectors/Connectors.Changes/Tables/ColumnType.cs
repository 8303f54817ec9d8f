namespace Milena.Connectors.Changes;

/// <summary>How the values of a column are written.</summary>
/// <param name="Schema">Not optional.</param>
/// <param name="Read">Parses the server's text format.</param>
/// <param name="Missing">
/// The substitute for a required value that is unknown: for a deleted row, the server sends only the key.
/// </param>
/// <param name="Unavailable">
/// Stands for a large value that an update has not changed; null if the type has no placeholder.
/// </param>
internal sealed record ColumnType(Schema Schema, Func<string, object> Read, object Missing, object? Unavailable = null)
{
    /// <summary>Decides whether a value is treated as null, such as a date that does not exist.</summary>
    public Func<string, bool>? IsNull { get; init; }
}
