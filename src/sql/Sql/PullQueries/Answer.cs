using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <param name="IsKey">Whether clients see it as a key of the table that was asked.</param>
internal sealed record AnswerColumn(string Name, SqlType Type, bool IsKey = false)
{
    public override string ToString() => $"`{Name}` {Type}{(IsKey ? " KEY" : "")}";
}

/// <summary>The answer to a query that ends. Its columns are known before a record is read.</summary>
/// <param name="Rows">Each has a value for each column. They are read and computed while they are enumerated; an <see cref="SqlException"/> says why they cannot be.</param>
internal sealed record Answer(IReadOnlyList<AnswerColumn> Columns, IAsyncEnumerable<object?[]> Rows)
{
    /// <summary>Its columns, as clients know them.</summary>
    public string Schema => string.Join(", ", Columns);
}
