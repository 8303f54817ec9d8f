namespace Milena.Sql.Parsing;

/// <summary>What a name in a view's query meant when the view was created. It is stored in the command topic.</summary>
/// <param name="Schema">As written in the query; null for an unqualified name.</param>
/// <param name="Name">As written in the query.</param>
/// <param name="Target">The relation's name in the catalog.</param>
/// <param name="Identity">See <see cref="Execution.Catalog.FindIdentity"/>.</param>
/// <param name="Columns">The columns that <c>*</c> stood for. Columns that are added later do not appear.</param>
internal sealed record NameBinding(
    string? Schema, string Name, string Target, string Identity, IReadOnlyList<string> Columns);
