using Milena.Connect.Api;

namespace Milena.Connectors.Postgres;

/// <summary>How the values of a column are written.</summary>
/// <param name="Schema">Not optional.</param>
/// <param name="Read">Makes a value of the text that the server writes.</param>
/// <param name="Missing">Stands where a value is needed and none is known: of a deleted row, the server sends the key alone.</param>
/// <param name="Unavailable">Stands for a large value that an update has not changed; null for types that are never large.</param>
internal sealed record ColumnType(Schema Schema, Func<string, object> Read, object Missing, object? Unavailable = null);
