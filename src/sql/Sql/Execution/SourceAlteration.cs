using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// Computes the result of ALTER on a stream or table. Running queries keep the columns that they were planned with.
/// </summary>
internal static class SourceAlteration
{
    /// <param name="isReplayed">Whether the statement is replayed from ksqlDB.</param>
    /// <exception cref="SqlException">There is no such stream or table, or it cannot have these columns.</exception>
    public static Source AddColumns(Catalog catalog, AlterSource change, bool isReplayed)
    {
        var source = catalog.Sources.GetValueOrDefault(change.Name)
            ?? throw new SqlException($"{change.Name} does not exist. SHOW STREAMS and SHOW TABLES list the names.");
        var kind = source.IsTable ? "TABLE" : "STREAM";
        if (source.IsTable != change.IsTable)
        {
            throw new SqlException($"{source.Name} is a {kind.ToLowerInvariant()}. Use ALTER {kind}.");
        }

        if (source.IsReadOnly)
        {
            throw new SqlException(
                $"'{source.Name}' was created as a read-only SOURCE {kind.ToLowerInvariant()}, which ALTER cannot change. Drop it and create it "
                    + "again.");
        }

        if (catalog.Queries.Any(query => query.CreatesSink && query.Sink.Name == source.Name))
        {
            throw new SqlException(
                $"The columns of {source.Name} come from its query. Change them with CREATE OR REPLACE … AS SELECT.");
        }

        var headerColumns = source.Headers.Select(header => header.Column);
        var names = source.Keys.Concat(source.Values).Concat(headerColumns).Select(column => column.Name).ToHashSet();
        foreach (var (name, type) in change.Columns)
        {
            SourceCreation.CheckName(name);
            if (!isReplayed)
            {
                Nesting.CheckDepth(name, type);
            }

            if (!names.Add(name))
            {
                throw new SqlException($"{source.Name} has a column `{name}` already. Give the new one another name.");
            }
        }

        var extended = source with
        {
            Values = [.. source.Values, .. change.Columns.Select(column => new Column(column.Name, column.Type))],
        };
        extended.Validate();
        return extended;
    }
}
