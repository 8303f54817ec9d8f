using System.Data.Common;
using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>Stores a sink connector's offsets in a table, in the same transactions as its rows.</summary>
internal sealed class OffsetTable(Dialect dialect, string name, string connector)
{
    private const int MaxNameLength = 200;

    /// <summary>A lower limit, because some installed databases, such as Firebird, limit index keys to 2 KB.</summary>
    private const int MaxNameLengthOfInstalledDialects = 150;

    private readonly TableName _table = dialect.ParseName(name);

    /// <summary>The length of the column for the connector's name.</summary>
    private readonly int _maxNameLength = ChooseNameLength(dialect, connector);

    public async Task CreateAsync(DbConnection connection, CancellationToken cancellation)
    {
        if ((await dialect.ListColumnsAsync(connection, _table, cancellation)).Count > 0)
        {
            return;
        }

        var columns = new[] { "connector", "topic", "partition_id" }.Select(dialect.Quote).ToList();
        try
        {
            await using var command = connection.CreateCommand();
            command.CommandText = $"CREATE TABLE {dialect.Quote(_table)} "
                + $"({columns[0]} VARCHAR({_maxNameLength}) NOT NULL, {columns[1]} VARCHAR(249) NOT NULL, {columns[2]} INT NOT NULL, "
                + $"{dialect.Quote("next_offset")} {dialect.ColumnFor(Schema.Int64, isKey: false, hasMicroseconds: false)} NOT NULL, "
                + $"PRIMARY KEY ({string.Join(", ", columns)}))";
            await command.ExecuteNonQueryAsync(cancellation);
        }
        catch (DbException e) when (!dialect.IsTransient(e))
        {
            // Another task may have created it at the same time.
            if ((await dialect.ListColumnsAsync(connection, _table, cancellation)).Count == 0)
            {
                throw new ConnectException(
                    $"The table {_table} for offsets cannot be created: {Reasons.Describe(e)}", e);
            }
        }
    }

    /// <returns>The offset after the last record that was written; null for none.</returns>
    public async Task<long?> FindAsync(DbConnection connection, SinkPartition partition, CancellationToken cancellation)
    {
        await using var command = connection.CreateCommand();
        command.CommandText =
            $"SELECT {dialect.Quote("next_offset")} FROM {dialect.Quote(_table)} WHERE {BuildKeyCondition(new Parameters(dialect, command), partition)}";
        var value = await command.ExecuteScalarAsync(cancellation);
        return value is null or DBNull ? null : Convert.ToInt64(value, CultureInfo.InvariantCulture);
    }

    /// <summary>Updates a partition's stored offset, provided that it still has the expected value.</summary>
    /// <param name="last">The offset that this task expects in the table; null for none.</param>
    /// <returns>
    /// False if another task has written in the meantime. The transaction must then not be committed.
    /// </returns>
    public async Task<bool> TryUpdateOffsetAsync(
        DbConnection connection,
        DbTransaction transaction,
        SinkPartition partition,
        long? last,
        long next,
        CancellationToken cancellation)
    {
        await using var command = connection.CreateCommand();
        var parameters = new Parameters(dialect, command);
        var offset = dialect.Quote("next_offset");
        command.Transaction = transaction;
        if (last is null)
        {
            command.CommandText = Dialect.Insert(
                dialect.Quote(_table),
                [dialect.Quote("connector"), dialect.Quote("topic"), dialect.Quote("partition_id"), offset],
                [
                    parameters.Add(connector),
                    parameters.Add(partition.Topic),
                    parameters.Add(partition.Partition),
                    parameters.Add(next),
                ]);
        }
        else
        {
            command.CommandText = $"UPDATE {dialect.Quote(_table)} SET {offset} = {parameters.Add(next)} "
                + $"WHERE {BuildKeyCondition(parameters, partition)} AND {offset} = {parameters.Add(last)}";
        }

        try
        {
            return await command.ExecuteNonQueryAsync(cancellation) == 1;
        }
        catch (DbException e) when (last is null && dialect.IsDataError(e))
        {
            // Another task inserted the row first, so the INSERT violates the primary key.
            return false;
        }
    }

    private static int ChooseNameLength(Dialect dialect, string connector)
    {
        if (dialect is not InstalledDialect)
        {
            return MaxNameLength;
        }

        if (connector.Length > MaxNameLengthOfInstalledDialects)
        {
            throw new ConfigException(
                $"With {SinkSettings.ExactlyOnceKey}, the name of a connector for {dialect.Name} "
                + $"may have {MaxNameLengthOfInstalledDialects} characters.");
        }

        return MaxNameLengthOfInstalledDialects;
    }

    private string BuildKeyCondition(Parameters parameters, SinkPartition partition) =>
        $"{dialect.Quote("connector")} = {parameters.Add(connector)} AND {dialect.Quote("topic")} = {parameters.Add(partition.Topic)} "
        + $"AND {dialect.Quote("partition_id")} = {parameters.Add(partition.Partition)}";
}
