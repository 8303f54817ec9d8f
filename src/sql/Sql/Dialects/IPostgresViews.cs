using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Dialects;

/// <summary>
/// PostgreSQL's dialect for queries that run without a session. Invalid SQL throws <see cref="SqlException"/>.
/// </summary>
internal interface IPostgresViews
{
    /// <summary>Appended to an error message if the statement does not specify its dialect.</summary>
    const string Hint = " The query is read in PostgreSQL's dialect, because ksqlDB's lacks its syntax.";

    /// <summary>Parses a statement about a materialized view.</summary>
    Statement ReadStatement(string text);

    /// <summary>Parses PostgreSQL's CREATE TABLE … AS.</summary>
    CreateView ReadTableAs(string text);

    QueryExpression Parse(string query);

    /// <summary>Parses a query, and resolves its schemas and plain views.</summary>
    QueryExpression Expand(ViewQuery query, Catalog catalog);

    /// <summary>Finds what the names in a query mean now.</summary>
    IReadOnlyList<NameBinding> Bind(ViewQuery query, Catalog catalog);

    /// <summary>Creates the value format of a table that has a <see cref="Source.Definition"/>.</summary>
    RowFormat CreateTableFormat(Source table);

    /// <summary>
    /// Creates a dialect with the query's time zone and search path. The dialect keeps no reference to the catalog's
    /// queries.
    /// </summary>
    IDialect CreateDialect(ViewQuery query, Catalog catalog);

    /// <summary>
    /// Converts a result column to its form in ksqlDB's dialect, with an upper-case name and a record type (a type that
    /// topic records can store).
    /// </summary>
    Column RecordColumnOf(Column column);

    /// <summary>Converts a result value to the type that <see cref="RecordColumnOf"/> gives its column.</summary>
    object? RecordValueOf(object? value, SqlType type);

    /// <summary>Whether the type is a record type that has no additional values in PostgreSQL's dialect.</summary>
    bool IsPlain(SqlType type);

    /// <summary>
    /// Creates a JSON format that stores every value of the dialect without loss. <see cref="JsonFormat"/> can also
    /// read its output, using the record types.
    /// </summary>
    RowFormat CreateFormat(IReadOnlyList<Column> columns, bool isKey);

    /// <summary>Prepares a table in the format <see cref="RowFormat.Captured"/>, with its database's types.</summary>
    AddSource PrepareCapturedTable(CreateSource create, Catalog catalog, IStreamHost host);

    RowFormat CreateCapturedFormat(Source table, bool isKey);
}
