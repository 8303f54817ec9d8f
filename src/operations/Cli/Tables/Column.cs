namespace Milena.Cli.Tables;

/// <summary>A table column. In JSON output, each column becomes a property of the row's object.</summary>
/// <param name="Name">
/// In lower case with spaces, such as <c>in sync</c>: the header is then <c>IN SYNC</c>, the property <c>inSync</c>.
/// </param>
/// <param name="Value">Returns a value of a type that <see cref="Cell"/> supports.</param>
internal sealed record Column<T>(string Name, Func<T, object?> Value);
