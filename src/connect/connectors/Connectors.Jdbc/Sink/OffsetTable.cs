using System.Data.Common;
using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Jdbc;

/// <summary>Stores a sink connector's offsets in a table, in the same transactions as its rows.</summary>
internal sealed class OffsetTable(Dialect dialect, string name, string connector)
{
    private readonly TableName _table = dialect.ParseName(name);

    private string Where =>
        $"{dialect.Quote("connector")} = @connector AND {dialect.Quote("topic")} = @topic AND {dialect.Quote("partition_id")} = @partition";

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
                + $"({columns[0]} VARCHAR(200) NOT NULL, {columns[1]} VARCHAR(249) NOT NULL, {columns[2]} INT NOT NULL, "
                + $"{dialect.Quote("next_offset")} BIGINT NOT NULL, PRIMARY KEY ({string.Join(", ", columns)}))";
            await command.ExecuteNonQueryAsync(cancellation);
        }
        catch (DbException e) when (!dialect.IsPassing(e))
        {
            // Another task may have created it at the same time.
            if ((await dialect.ListColumnsAsync(connection, _table, cancellation)).Count == 0)
            {
                throw new ConnectException($"The table {_table} for offsets cannot be created: {Reasons.Of(e)}", e);
            }
        }
    }

    /// <returns>The offset after the last record that was written; null for none.</returns>
    public async Task<long?> FindAsync(DbConnection connection, SinkPartition partition, CancellationToken cancellation)
    {
        await using var command = Command(
            connection, null, $"SELECT {dialect.Quote("next_offset")} FROM {dialect.Quote(_table)} WHERE {Where}", partition);
        return await command.ExecuteScalarAsync(cancellation) is { } value and not DBNull
            ? Convert.ToInt64(value, CultureInfo.InvariantCulture)
            : null;
    }

    /// <param name="last">The offset that this task expects in the table; null for none.</param>
    /// <returns>False if another task has written in the meantime. The transaction must then not be committed.</returns>
    public async Task<bool> TryMoveAsync(
        DbConnection connection, DbTransaction transaction, SinkPartition partition, long? last, long next, CancellationToken cancellation)
    {
        var statement = last is null
            ? $"INSERT INTO {dialect.Quote(_table)} "
                + $"({dialect.Quote("connector")}, {dialect.Quote("topic")}, {dialect.Quote("partition_id")}, {dialect.Quote("next_offset")}) "
                + "VALUES (@connector, @topic, @partition, @next)"
            : $"UPDATE {dialect.Quote(_table)} SET {dialect.Quote("next_offset")} = @next WHERE {Where} AND {dialect.Quote("next_offset")} = @last";
        await using var command = Command(connection, transaction, statement, partition);
        Add(command, "@next", next);
        if (last is not null)
        {
            Add(command, "@last", last);
        }

        try
        {
            return await command.ExecuteNonQueryAsync(cancellation) == 1;
        }
        catch (DbException e) when (last is null && !dialect.IsPassing(e))
        {
            return false;
        }
    }

    private DbCommand Command(DbConnection connection, DbTransaction? transaction, string text, SinkPartition partition)
    {
        var command = connection.CreateCommand();
        (command.CommandText, command.Transaction) = (text, transaction);
        Add(command, "@connector", connector);
        Add(command, "@topic", partition.Topic);
        Add(command, "@partition", partition.Partition);
        return command;
    }

    private static void Add(DbCommand command, string name, object value)
    {
        var parameter = command.CreateParameter();
        (parameter.ParameterName, parameter.Value) = (name, value);
        command.Parameters.Add(parameter);
    }
}
