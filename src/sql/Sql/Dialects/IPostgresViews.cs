using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Dialects;

/// <summary>
/// PostgreSQL's dialect for queries that run without a session. Invalid SQL throws <see cref="SqlException"/>.
/// </summary>
internal interface IPostgresViews
{
    /// <summary>Follows an error in a statement that does not name its dialect.</summary>
    const string Hint = " The query is read in PostgreSQL's dialect, because ksqlDB's lacks its syntax.";

    /// <summary>Reads a statement about a materialized view.</summary>
    Statement ReadStatement(string text);

    QueryExpression Parse(string query);

    /// <summary>
    /// The dialect with the query's time zone and search path. It keeps no reference to the catalog's queries.
    /// </summary>
    IDialect CreateDialect(ViewQuery query, Catalog catalog);

    /// <summary>
    /// A column of a result as ksqlDB's dialect knows it: with a name in upper case, and a type of records.
    /// </summary>
    Column RecordColumnOf(Column column);

    /// <summary>A value of a result in the type of <see cref="RecordColumnOf"/>.</summary>
    object? RecordValueOf(object? value, SqlType type);

    /// <summary>Whether the type is one of records, and has no other values in this dialect.</summary>
    bool IsPlain(SqlType type);

    /// <summary>
    /// JSON that keeps every value of the dialect, and that <see cref="JsonFormat"/> reads with the types of records.
    /// </summary>
    RowFormat CreateFormat(IReadOnlyList<Column> columns, bool isKey);
}
