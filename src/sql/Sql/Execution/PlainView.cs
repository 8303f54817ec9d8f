using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>A named query without rows of its own. It is expanded in each query that reads it.</summary>
/// <param name="Id">Stays the same when the view is renamed. A view that replaces it has another.</param>
/// <param name="Query">Always has <see cref="ViewQuery.Bindings"/>.</param>
/// <param name="Columns">With the names and types of PostgreSQL's dialect.</param>
/// <param name="Topics">The topics that it reads, also through other plain views.</param>
/// <param name="Owner">The principal that created it; null without authentication.</param>
internal sealed record PlainView(
    string Name,
    string Id,
    ViewQuery Query,
    IReadOnlyList<Column> Columns,
    IReadOnlyList<string> Topics,
    string? Owner)
{
    /// <summary>The relations that its query names.</summary>
    public IEnumerable<string> InputNames => Query.Bindings!.Select(binding => binding.Target).Distinct();
}
