using Milena.Sql.Postgres;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Runs COPY FROM STDIN: receives the client's data, and inserts its rows as they arrive.</summary>
/// <param name="closing">
/// Canceled when the connection closes. Nothing else may interrupt a message, or the next one could not be found.
/// </param>
internal sealed class CopyIn(
    WriteContext context, CopyFrom copy, Stream input, Output output, CancellationToken closing)
{
    private const char CopyInResponse = 'G';
    private const char CopyData = 'd';
    private const char CopyDone = 'c';
    private const char CopyFail = 'f';
    private const char Flush = 'H';
    private const char Sync = 'S';

    /// <returns>The number of rows.</returns>
    public async Task<long> RunAsync()
    {
        var encoder = context.ResolveSink(copy.Target, "COPY FROM");
        var declaredNames = encoder.DeclaredIndexes.Select(index => encoder.Columns[index].Name);
        var names = copy.Columns.Count > 0 ? copy.Columns : [.. declaredNames];
        var targets = encoder.ResolveColumns(names, allowsTime: true);
        var columns = names.Zip(targets, (name, target) => new ResultColumn(name, encoder.GetColumnType(target)));
        var parser = CopyParser.Create(copy.Options, [.. columns], context.Context);
        await context.BeginAsync("COPY FROM", readsRows: false);
        var affected = new AffectedRows(keepsRows: false);
        var inserter = await RowInserter.BeginAsync(context, encoder, onConflict: null, affected);
        await RequestDataAsync(targets.Length);
        var isLast = false;
        while (!isLast)
        {
            using var budget = StatementBudget.Begin(closing);
            StatementBudget.Step(parser.BufferBytes);
            var data = await ReceiveAsync();
            context.Cancellation.ThrowIfCancellationRequested();
            isLast = data is null;
            await InsertRowsAsync(data ?? default);
        }

        await inserter.CompleteAsync();
        return affected.Count;

        async Task InsertRowsAsync(ReadOnlyMemory<byte> data)
        {
            try
            {
                while (true)
                {
                    using var budget = StatementBudget.Begin(context.Cancellation);
                    if (parser.ReadRow(ref data, isLast) is not { } values)
                    {
                        return;
                    }

                    await inserter.AddAsync(encoder.CreateRow(targets, values));
                }
            }
            catch (Exception e) when (PgErrors.IsValueError(e))
            {
                throw AddPlace(PgErrors.Translate(e), parser);
            }

            // A duplicate key is found with a batch of rows, so its line is not known.
            catch (SqlException e) when (e.State != SqlError.UniqueViolation)
            {
                throw AddPlace(e, parser);
            }
        }
    }

    private static SqlException AddPlace(SqlException error, CopyParser parser)
    {
        var column = parser.Column is null ? "" : $", column {parser.Column}";
        return new SqlException($"{error.Message} (line {parser.Line}{column})", error) { State = error.State };
    }

    private ValueTask RequestDataAsync(int columnCount)
    {
        var format = copy.Options.IsBinary ? 1 : 0;
        output.Begin(CopyInResponse).Byte((byte)format).Int16(columnCount);
        for (var i = 0; i < columnCount; i++)
        {
            output.Int16(format);
        }

        output.End();
        return output.FlushAsync();
    }

    /// <returns>Null at the end of the data.</returns>
    private async Task<ReadOnlyMemory<byte>?> ReceiveAsync()
    {
        using var message = await Message.ReadAsync(input, PostgresListener.Limits.MaxBodyBytes, closing);
        if (message.Rejection is { } rejection)
        {
            throw rejection;
        }

        switch (message.Type)
        {
            case CopyData:
                return message.ReadRemainingBytes();
            case CopyDone:
                return null;
            case CopyFail:
                throw SqlError.Of(States.Canceled, $"the client has ended COPY: {message.ReadString()}");
            // A driver sends these after Execute, before it learns that the statement is a COPY.
            case Flush or Sync:
                return ReadOnlyMemory<byte>.Empty;
            default:
                throw new FatalException(
                    States.ProtocolViolation, $"invalid frontend message type {(int)message.Type} during COPY");
        }
    }
}
