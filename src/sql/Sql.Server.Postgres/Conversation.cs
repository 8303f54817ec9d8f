using Microsoft.Extensions.Logging;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Postgres.Catalogs;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// Handles an authenticated client's messages one at a time, using the simple and extended query protocols.
/// </summary>
/// <param name="checkLogin">
/// Throws if the credentials are no longer accepted. It is called once per query cycle, just as HTTP authenticates
/// every request.
/// </param>
internal sealed class Conversation(
    ClientSession session, TopicSampler sampler, Stream input, Output output, Action checkLogin, ILogger log)
{
    /// <summary>
    /// The OID of the type <c>unknown</c>. Like OID 0, it asks the server to infer a parameter's type.
    /// </summary>
    private const int UnknownOid = 705;

    private readonly StatementPlanner _planner = new(session, sampler);
    private readonly Dictionary<string, string?> _reportedSettings = [];
    private readonly Lock _gate = new();
    private CancellationTokenSource? _running;
    private bool _isCanceled;

    /// <summary>After an error in the extended protocol, all messages up to Sync are skipped.</summary>
    private bool _isSkippingToSync;
    private bool _isIdle;

    /// <summary>
    /// The offset of the current statement in the client's SQL text, used to report error positions. Null if the
    /// message contains no SQL.
    /// </summary>
    private int? _statementOffset;

    /// <summary>Cancels the statement that runs, if any. Called from another connection.</summary>
    public void Cancel()
    {
        lock (_gate)
        {
            _isCanceled = true;
            _running?.Cancel();
        }
    }

    /// <summary>Runs until the client sends Terminate.</summary>
    /// <exception cref="FatalException">
    /// The client has broken the protocol, or its login is no longer accepted.
    /// </exception>
    public async Task RunAsync(CancellationToken closing)
    {
        await SendReadyForQueryAsync();
        while (true)
        {
            using var budget = StatementBudget.Begin(session.Node.Options.Memory, session.Memory, closing);
            using var message = await Message.ReadAsync(input, PostgresListener.Limits.MaxBodyBytes, closing);
            if (message.Type == Frontend.Terminate)
            {
                return;
            }

            if (_isIdle)
            {
                // Ignore a cancel request that arrived while the connection was idle.
                lock (_gate)
                {
                    _isIdle = false;
                    _isCanceled = false;
                }

                checkLogin();
                session.BeginImplicitTransaction();
            }

            if (message.Type == Frontend.Sync)
            {
                _isSkippingToSync = false;
            }

            if (_isSkippingToSync)
            {
                continue;
            }

            var endsQueryCycle = message.Type is Frontend.Query or Frontend.Sync or Frontend.FunctionCall;
            try
            {
                _statementOffset = null;
                await HandleMessageAsync(message, closing);
            }
            catch (Exception e) when (e is not FatalException && output.IsIntact && !closing.IsCancellationRequested)
            {
                SendErrorResponse(e);
                _isSkippingToSync = !endsQueryCycle;
                await session.FailTransactionAsync();
            }

            if (endsQueryCycle)
            {
                await SendReadyForQueryAsync();
            }
            else if (message.Type == Frontend.Flush || _isSkippingToSync || output.IsFull)
            {
                await output.FlushAsync();
            }
        }
    }

    private Task HandleMessageAsync(Message message, CancellationToken closing) => message.Type switch
    {
        not (Frontend.CopyData or Frontend.CopyFail) when message.Rejection is { } rejection => throw rejection,
        Frontend.Query => HandleSimpleQueryAsync(message.ReadString(), closing),
        Frontend.Parse => RunCancelableAsync(token => HandleParseAsync(message, token), closing),
        Frontend.Bind => RunCancelableAsync(token => HandleBindAsync(message, token), closing),
        Frontend.Describe => HandleDescribeAsync(message),
        Frontend.Execute => RunCancelableAsync(
            token => HandleExecuteAsync(session.GetPortal(message.ReadString()), message.ReadInt32(), token, closing),
            closing),
        Frontend.Close => HandleCloseAsync(message),
        Frontend.Sync => session.IsInBlock ? Task.CompletedTask : session.EndTransactionAsync(commits: true, closing),
        Frontend.FunctionCall =>
            throw SqlError.Of(SqlError.FeatureNotSupported, "function calls of the fast path are not supported"),
        Frontend.Flush => Task.CompletedTask,
        // A client may still send these for a COPY FROM that has failed.
        Frontend.CopyData or Frontend.CopyDone or Frontend.CopyFail => Task.CompletedTask,
        _ => throw new FatalException(States.ProtocolViolation, $"invalid frontend message type {(int)message.Type}"),
    };

    private async Task HandleSimpleQueryAsync(string text, CancellationToken closing)
    {
        // A simple query destroys the unnamed prepared statement.
        session.Deallocate("");
        List<(PgStatement Statement, int Offset)> statements = [];
        await RunCancelableAsync(
            _ =>
            {
                statements = ParseStatements(text);
                return Task.CompletedTask;
            },
            closing);
        foreach (var (index, (statement, offset)) in statements.Index())
        {
            _statementOffset = offset;
            var execution = new Execution(session, _planner, input, output, closing)
            {
                IsInScript = statements.Count > 1,
            };
            var isLast = index == statements.Count - 1;
            await RunCancelableAsync(
                token => RunSimpleStatementAsync(statement, execution, isLast, token, closing), closing);
        }
    }

    private async Task RunSimpleStatementAsync(
        PgStatement statement,
        Execution execution,
        bool isLast,
        CancellationToken cancellation,
        CancellationToken closing)
    {
        var portal = await session.AddPortalAsync(
            "", () => _planner.BindAsync(statement, Arguments.None, formats: null, cancellation));
        if (portal.Rows is { } rows)
        {
            RowMessages.Describe(output, rows.Columns, portal.Formats);
        }

        var tag = await execution.RunAsync(portal, maxRows: 0, cancellation);

        // Commit before reporting the last statement as complete, so that success means all buffered rows were written.
        if (isLast && !session.IsInBlock)
        {
            await session.EndTransactionAsync(commits: true, closing);
        }

        SendCompletion(tag);
    }

    /// <returns>The statements with their offsets in the text. Empty text yields one empty statement.</returns>
    private List<(PgStatement Statement, int Offset)> ParseStatements(string text)
    {
        var statements = new List<(PgStatement, int)>();
        var end = 0;
        _statementOffset = 0;
        foreach (var sql in PgParser.Split(text))
        {
            var start = Math.Max(end, text.IndexOf(sql, end, StringComparison.Ordinal));
            _statementOffset = start;
            end = start + sql.Length;
            // Log only queries, because other statements may hold records or passwords.
            if (sql.StartsWith("SELECT", StringComparison.OrdinalIgnoreCase)
                || sql.StartsWith("WITH", StringComparison.OrdinalIgnoreCase))
            {
                PostgresListener.Note(log, session.ProcessId, sql);
            }

            statements.Add((StatementReader.Read(sql), start));
        }

        return statements.Count > 0 ? statements : [(new PgStatement.Empty(), 0)];
    }

    private async Task HandleParseAsync(Message message, CancellationToken cancellation)
    {
        var name = message.ReadString();
        var text = message.ReadString();
        var types = message.ReadList(message.ReadInt32).Select(ResolveParameterType).ToList();
        if (name.Length == 0)
        {
            session.Deallocate(name);
        }

        if (ParseStatements(text) is not [var (statement, _)])
        {
            throw SqlError.Of(SqlError.SyntaxError, "a prepared statement holds one statement; prepare each by itself");
        }

        session.AddPreparedStatement(
            name, await _planner.PrepareAsync(statement, types, name.Length + text.Length, cancellation));
        output.Send(Backend.ParseComplete);
    }

    /// <returns>Null if the client leaves the type to be inferred.</returns>
    private static Types.SqlType? ResolveParameterType(int oid)
    {
        if (oid is 0 or UnknownOid)
        {
            return null;
        }

        return PgOids.TypeOf(oid)
            ?? throw SqlError.Of(SqlError.UndefinedObject, $"type with OID {(uint)oid} is not supported");
    }

    private async Task HandleBindAsync(Message message, CancellationToken cancellation)
    {
        var name = message.ReadString();
        var prepared = session.GetPreparedStatement(message.ReadString());
        var parameterFormats = message.ReadList(message.ReadUInt16);
        var encodedValues = message.ReadList(message.ReadValue);
        var resultFormats = message.ReadList(message.ReadUInt16);
        if (encodedValues.Length != prepared.Types.Count)
        {
            throw SqlError.Of(
                States.ProtocolViolation,
                $"the statement has {prepared.Types.Count} parameters, and Bind brings values for {encodedValues.Length}");
        }

        if (!AreFormatsValid(parameterFormats, encodedValues.Length))
        {
            throw SqlError.Of(States.ProtocolViolation, "bind message has invalid parameter formats");
        }

        StatementBudget.Step(encodedValues.Zip(prepared.Types, EstimateDecodedSize).Sum());
        var context = _planner.CreateContext(parameters: null, cancellation);
        var values = encodedValues.Select(DecodeParameter).ToList();
        var portal = await session.AddPortalAsync(
            name,
            () => _planner.BindAsync(
                prepared.Statement, new Arguments(prepared.Types, values), resultFormats, cancellation));
        if (FindResultMismatch(prepared, portal, resultFormats) is { } error)
        {
            await session.ClosePortalAsync(name);
            throw error;
        }

        output.Send(Backend.BindComplete);

        object? DecodeParameter(ReadOnlyMemory<byte>? encoded, int index)
        {
            if (encoded is not { } bytes)
            {
                return null;
            }

            if (Portal.IsBinary(parameterFormats, index))
            {
                return BinaryValues.Read(bytes, prepared.Types[index], context);
            }

            return PgText.ParseConstant(Message.Decode(bytes.Span), prepared.Types[index], context);
        }
    }

    private static long EstimateDecodedSize(ReadOnlyMemory<byte>? encoded, Types.SqlType type)
    {
        if (type is Types.ArrayType && encoded is { } bytes)
        {
            // Estimate eight times the size: an array item may take only four bytes on the wire, but becomes a boxed
            // object in a list.
            return Sizes.Token + (8L * bytes.Length);
        }

        return Sizes.Token;
    }

    private static SqlException? FindResultMismatch(Prepared prepared, Portal portal, ushort[] resultFormats)
    {
        if (portal.Rows?.Columns is not { } columns)
        {
            return null;
        }

        // The columns must not have changed since Parse, because the client may decode rows with the earlier
        // description. Do not reword the message: Active Record recognizes it and prepares the statement again.
        if (prepared.Columns is null
            || !prepared.Columns.Select(GetNameAndOid).SequenceEqual(columns.Select(GetNameAndOid)))
        {
            return SqlError.Of(SqlError.FeatureNotSupported, "cached plan must not change result type");
        }

        if (!AreFormatsValid(resultFormats, columns.Count))
        {
            return SqlError.Of(States.ProtocolViolation, "bind message has invalid result formats");
        }

        return null;

        static (string, int) GetNameAndOid(Running.ResultColumn column) => (column.Name, PgOids.Of(column.Type).Oid);
    }

    /// <summary>
    /// Checks the format codes of Bind (0 is text, 1 is binary). There may be none, a single code for all values, or
    /// one per value.
    /// </summary>
    private static bool AreFormatsValid(ushort[] formats, int valueCount)
    {
        var hasValidCount = formats.Length <= 1 || formats.Length == valueCount;
        return hasValidCount && formats.All(format => format <= 1);
    }

    private Task HandleDescribeAsync(Message message)
    {
        if (ReadTargetIsStatement(message))
        {
            var prepared = session.GetPreparedStatement(message.ReadString());
            output.Begin(Backend.ParameterDescription).Int16(prepared.Types.Count);
            foreach (var type in prepared.Types)
            {
                output.Int32(PgOids.Of(type).Oid);
            }

            output.End();
            RowMessages.Describe(output, prepared.Columns, formats: []);
        }
        else
        {
            var portal = session.GetPortal(message.ReadString());
            RowMessages.Describe(output, portal.Rows?.Columns, portal.Formats);
        }

        return Task.CompletedTask;
    }

    private async Task HandleExecuteAsync(
        Portal portal, int maxRows, CancellationToken cancellation, CancellationToken closing) =>
        SendCompletion(
            await new Execution(session, _planner, input, output, closing).RunAsync(portal, maxRows, cancellation));

    private async Task HandleCloseAsync(Message message)
    {
        if (ReadTargetIsStatement(message))
        {
            session.Deallocate(message.ReadString());
        }
        else
        {
            await session.ClosePortalAsync(message.ReadString());
        }

        output.Send(Backend.CloseComplete);
    }

    private static bool ReadTargetIsStatement(Message message) => message.ReadChar() switch
    {
        'S' => true,
        'P' => false,
        _ => throw SqlError.Of(States.ProtocolViolation, "a message names neither a statement nor a portal"),
    };

    /// <param name="tag">The result of <see cref="Execution.RunAsync"/>.</param>
    private void SendCompletion(string? tag)
    {
        SendWarnings();
        switch (tag)
        {
            case null:
                output.Send(Backend.PortalSuspended);
                break;
            case "":
                output.Send(Backend.EmptyQueryResponse);
                break;
            default:
                output.Begin(Backend.CommandComplete).Text(tag).End();
                break;
        }
    }

    /// <summary>Runs work that is canceled by a CancelRequest or by <c>statement_timeout</c>.</summary>
    private async Task RunCancelableAsync(Func<CancellationToken, Task> work, CancellationToken closing)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(closing);
        if (SessionSettings.ParseDuration("", session.Setting(SessionSettings.StatementTimeout)!)
            is { Ticks: > 0 } timeout)
        {
            running.CancelAfter(timeout);
        }

        try
        {
            lock (_gate)
            {
                if (_isCanceled)
                {
                    throw new OperationCanceledException();
                }

                _running = running;
            }

            StatementBudget.Current?.Cancellation = running.Token;
            await work(running.Token);
        }
        catch (OperationCanceledException) when (!closing.IsCancellationRequested)
        {
            var hasTimedOut = running.IsCancellationRequested && !_isCanceled;

            // One SQLSTATE stands for both causes, so applications on psycopg and other drivers tell them apart by this
            // text.
            var cause = hasTimedOut ? "statement timeout" : "user request";
            throw SqlError.Of(States.Canceled, $"canceling statement due to {cause}");
        }
        finally
        {
            StatementBudget.Current?.Cancellation = closing;
            lock (_gate)
            {
                _running = null;
            }
        }
    }

    private void SendWarnings()
    {
        while (session.Warnings.TryDequeue(out var warning))
        {
            output.Report("WARNING", States.Warning, warning);
        }
    }

    private void SendErrorResponse(Exception error)
    {
        SendWarnings();
        if (States.Of(error) is not { } state)
        {
            PostgresListener.Failed(log, error);
            output.Report("ERROR", States.Internal, "internal error", "The log of the node has the cause.");
            return;
        }

        var message = Api.SqlRoutes.ToApiError(error)?.Message ?? error.Message;
        PostgresListener.Note(log, session.ProcessId, $"error {state}");
        int? position = null;
        if (error is SqlException { Position: { } positionInStatement } && _statementOffset is { } offset)
        {
            position = offset + positionInStatement;
        }

        output.Report("ERROR", state, message, position: position);
    }

    private ValueTask SendReadyForQueryAsync()
    {
        SendWarnings();
        foreach (var name in SessionSettings.Reported)
        {
            var value = session.Setting(name);
            if (_reportedSettings.GetValueOrDefault(name) != value)
            {
                _reportedSettings[name] = value;
                output.Begin(Backend.ParameterStatus).Text(name).Text(value!).End();
            }
        }

        var transactionStatus = session switch
        {
            { HasFailed: true } => 'E',
            { IsInBlock: true } => 'T',
            _ => 'I',
        };
        output.Begin(Backend.ReadyForQuery).Byte((byte)transactionStatus).End();
        _isIdle = true;
        return output.FlushAsync();
    }

    /// <summary>The types of the client's messages.</summary>
    private static class Frontend
    {
        public const char Bind = 'B';
        public const char Close = 'C';
        public const char CopyData = 'd';
        public const char CopyDone = 'c';
        public const char CopyFail = 'f';
        public const char Describe = 'D';
        public const char Execute = 'E';
        public const char Flush = 'H';
        public const char FunctionCall = 'F';
        public const char Parse = 'P';
        public const char Query = 'Q';
        public const char Sync = 'S';
        public const char Terminate = 'X';
    }

    /// <summary>The types of the server's messages.</summary>
    private static class Backend
    {
        public const char BindComplete = '2';
        public const char CloseComplete = '3';
        public const char CommandComplete = 'C';
        public const char EmptyQueryResponse = 'I';
        public const char ParameterDescription = 't';
        public const char ParameterStatus = 'S';
        public const char ParseComplete = '1';
        public const char PortalSuspended = 's';
        public const char ReadyForQuery = 'Z';
    }
}
