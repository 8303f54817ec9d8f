namespace Milena.Cli.Tables;

/// <summary>A column of a table, and a property of the same rows in JSON.</summary>
/// <param name="Name">In small letters with blanks, such as <c>in sync</c>: the head is <c>IN SYNC</c>, the property <c>inSync</c>.</param>
/// <param name="Value">Of a kind that <see cref="Cell"/> knows.</param>
internal sealed record Column<T>(string Name, Func<T, object?> Value);
