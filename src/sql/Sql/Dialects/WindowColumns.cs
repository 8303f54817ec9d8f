using Milena.Sql.PullQueries;

namespace Milena.Sql.Dialects;

/// <summary>The compiled window functions of one SELECT.</summary>
/// <param name="Types">The result type of each call.</param>
/// <param name="Append">Reads all rows, and returns them with the result of each call appended.</param>
internal sealed record WindowColumns(IReadOnlyList<SqlType> Types, Func<Relation, IAsyncEnumerable<object?[]>> Append);
