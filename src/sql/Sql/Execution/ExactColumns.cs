using Milena.Sql.Dialects;
using Milena.Sql.Formats;

namespace Milena.Sql.Execution;

/// <summary>The columns of a source with the types that its query has in PostgreSQL's dialect.</summary>
internal sealed record ExactColumns(IReadOnlyList<Column> Keys, IReadOnlyList<Column> Values, IPostgresViews Dialect)
{
    /// <summary>
    /// The name of the format that <see cref="IPostgresViews.CreateFormat"/> creates. Key lookups must not be used with
    /// this key format, because a key serialized with ksqlDB's types may differ from the stored bytes.
    /// </summary>
    public const string Format = "POSTGRES_JSON";
}
