using Milena.Sql.Dialects;
using Milena.Sql.Formats;

namespace Milena.Sql.Execution;

/// <summary>The columns of a source with the types that its query has in PostgreSQL's dialect.</summary>
internal sealed record ExactColumns(IReadOnlyList<Column> Keys, IReadOnlyList<Column> Values, IPostgresViews Dialect)
{
    /// <summary>
    /// The name of <see cref="IPostgresViews.CreateFormat"/>. As a key format, it also says that a key of record types
    /// may have other bytes than the stored one, so that keys must not be looked up.
    /// </summary>
    public const string Format = "POSTGRES_JSON";
}
