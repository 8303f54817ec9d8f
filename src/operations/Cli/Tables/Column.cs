namespace Milena.Cli.Tables;

/// <summary>A column of a table, and a property of the same rows in JSON.</summary>
/// <param name="Name">
/// In lower case with spaces, such as <c>in sync</c>: the header is then <c>IN SYNC</c>, the property <c>inSync</c>.
/// </param>
/// <param name="Value">Returns a value of a type that <see cref="Cell"/> supports.</param>
internal sealed record Column<T>(string Name, Func<T, object?> Value);
