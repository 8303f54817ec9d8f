using Microsoft.Extensions.Logging;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Postgres.Catalogs;

namespace Milena.Sql.Server.Postgres;

/// <summary>Serves the messages of a client that has logged in, one after another: the simple and the extended query protocol.</summary>
/// <param name="checkLogin">Throws if the login is no longer accepted. Called as often as an HTTP client would log in.</param>
internal sealed class Conversation(ClientSession session, TopicSampler sampler, Output output, Func<ValueTask> checkLogin, ILogger log)
{
    /// <summary>The type of a parameter that the client leaves open, besides 0.</summary>
    private const int UnknownOid = 705;

    private readonly StatementPlanner _planner = new(session, sampler);
    private readonly Dictionary<string, string?> _reported = [];
    private readonly Lock _gate = new();
    private CancellationTokenSource? _running;
    private bool _isCanceled;

    /// <summary>After an error in the extended protocol, all messages up to Sync are skipped.</summary>
    private bool _skips;
    private bool _isIdle;

    /// <summary>Where the current statement begins in the client's text; null if the message has no text, so that errors get no position.</summary>
    private int? _offset;

    /// <summary>Cancels the statement that runs, if any. Called from another connection.</summary>
    public void Cancel()
    {
        lock (_gate)
        {
            _isCanceled = true;
            _running?.Cancel();
        }
    }

    /// <summary>Ends when the client says so.</summary>
    /// <exception cref="FatalException">The client has broken the protocol, or its login is no longer accepted.</exception>
    public async Task RunAsync(Stream input, CancellationToken closing)
    {
        await ReadyAsync();
        while (true)
        {
            using var budget = StatementBudget.Begin(session.Node.Options.Memory, session.Memory, closing);
            using var message = await Message.ReadAsync(input, PostgresListener.Limits.MaxBodyBytes, closing);
            if (message.Type == 'X')
            {
                return;
            }

            if (_isIdle)
            {
                // A request to cancel that came while nothing ran has no effect.
                lock (_gate)
                {
                    _isIdle = false;
                    _isCanceled = false;
                }

                await checkLogin();
                session.Wake();
            }

            _skips &= message.Type != 'S';
            if (_skips)
            {
                continue;
            }

            var isLast = message.Type is 'Q' or 'S' or 'F';
            try
            {
                _offset = null;
                await RespondAsync(message, closing);
            }
            catch (Exception e) when (e is not FatalException && output.IsIntact && !closing.IsCancellationRequested)
            {
                Report(e);
                _skips = !isLast;
                await session.FailAsync();
            }

            if (isLast)
            {
                await ReadyAsync();
            }
            else if (message.Type == 'H' || _skips || output.IsFull)
            {
                await output.FlushAsync();
            }
        }
    }

    private Task RespondAsync(Message message, CancellationToken closing) => message.Type switch
    {
        not ('d' or 'f') when message.Rejection is { } rejection => throw rejection,
        'Q' => QueryAsync(message.Text(), closing),
        'P' => CancelableAsync(token => ParseAsync(message, token), closing),
        'B' => CancelableAsync(token => BindAsync(message, token), closing),
        'D' => DescribeAsync(message),
        'E' => CancelableAsync(token => ExecuteAsync(session.PortalOf(message.Text()), message.Int32(), token, closing), closing),
        'C' => CloseAsync(message),
        'S' => session.IsInBlock ? Task.CompletedTask : session.FinishAsync(commits: true, closing),
        'F' => throw SqlError.Of(SqlError.FeatureNotSupported, "function calls of the fast path are not supported"),
        // Flush, and what a client still sends for a COPY FROM that was refused.
        'H' or 'd' or 'c' or 'f' => Task.CompletedTask,
        _ => throw new FatalException(States.ProtocolViolation, $"invalid frontend message type {(int)message.Type}"),
    };

    private async Task QueryAsync(string text, CancellationToken closing)
    {
        session.Deallocate("");
        List<(PgStatement Statement, int Offset)> statements = [];
        await CancelableAsync(
            _ =>
            {
                statements = Read(text);
                return Task.CompletedTask;
            },
            closing);
        foreach (var (index, (statement, offset)) in statements.Index())
        {
            _offset = offset;
            var execution = new Execution(session, _planner, output, closing) { IsInScript = statements.Count > 1 };
            await CancelableAsync(
                async token =>
                {
                    var portal = await session.AddAsync("", () => _planner.BindAsync(statement, Arguments.None, formats: null, token));
                    if (portal.Rows is { } rows)
                    {
                        RowMessages.Describe(output, rows.Columns, portal.Formats);
                    }

                    var tag = await execution.RunAsync(portal, maxRows: 0, token);
                    // The last statement is complete only when the rows of all are written.
                    if (index == statements.Count - 1 && !session.IsInBlock)
                    {
                        await session.FinishAsync(commits: true, closing);
                    }

                    Complete(tag);
                },
                closing);
        }
    }

    /// <returns>At least one statement, each with its place in the text.</returns>
    private List<(PgStatement Statement, int Offset)> Read(string text)
    {
        var statements = new List<(PgStatement, int)>();
        var end = 0;
        _offset = 0;
        foreach (var item in PgParser.Split(text))
        {
            var start = Math.Max(end, text.IndexOf(item, end, StringComparison.Ordinal));
            _offset = start;
            end = start + item.Length;
            // Other statements may hold records or passwords.
            if (item.StartsWith("SELECT", StringComparison.OrdinalIgnoreCase) || item.StartsWith("WITH", StringComparison.OrdinalIgnoreCase))
            {
                PostgresListener.Note(log, session.ProcessId, item);
            }

            statements.Add((StatementReader.Read(item), start));
        }

        return statements.Count > 0 ? statements : [(new PgStatement.Empty(), 0)];
    }

    private async Task ParseAsync(Message message, CancellationToken cancellation)
    {
        var name = message.Text();
        var text = message.Text();
        var types = message.List(message.Int32).Select(oid => oid is 0 or UnknownOid
            ? null
            : PgOids.TypeOf(oid) ?? throw SqlError.Of(SqlError.UndefinedObject, $"type with OID {(uint)oid} is not supported")).ToList();
        if (name.Length == 0)
        {
            session.Deallocate(name);
        }

        if (Read(text) is not [var (only, _)])
        {
            throw SqlError.Of(SqlError.SyntaxError, "a prepared statement holds one statement; prepare each by itself");
        }

        var statement = only;
        session.Add(name, await _planner.PrepareAsync(statement, types, name.Length + text.Length, cancellation));
        output.Send('1');
    }

    private async Task BindAsync(Message message, CancellationToken cancellation)
    {
        var name = message.Text();
        var prepared = session.StatementOf(message.Text());
        var given = message.List(message.Count);
        var bytes = message.List(message.Value);
        var formats = message.List(message.Count);
        if (bytes.Length != prepared.Types.Count)
        {
            throw SqlError.Of(
                States.ProtocolViolation, $"the statement has {prepared.Types.Count} parameters, and Bind brings values for {bytes.Length}");
        }

        if (!Fit(given, bytes.Length))
        {
            throw SqlError.Of(States.ProtocolViolation, "bind message has invalid parameter formats");
        }

        // A binary item of an array has at least four bytes, and becomes an object in a list.
        StatementBudget.Step(
            bytes.Zip(prepared.Types, (value, type) => Sizes.Token + (type is Types.ArrayType ? 8L * (value?.Length ?? 0) : 0)).Sum());
        var context = _planner.ContextOf(parameters: null, cancellation);
        var values = bytes.Select((value, index) => value is not { } some ? null
            : Portal.IsBinary(given, index) ? BinaryValues.Read(some, prepared.Types[index], context)
            : PgText.ParseConstant(Message.Decode(some.Span), prepared.Types[index], context)).ToList();
        var portal = await session.AddAsync(
            name, () => _planner.BindAsync(prepared.Statement, new Arguments(prepared.Types, values), formats, cancellation));
        // The client may read the rows by the description that it got earlier. Active Record matches on this text, and prepares again.
        var error = portal.Rows?.Columns is not { } columns ? null
            : prepared.Columns?.Select(IdentityOf).SequenceEqual(columns.Select(IdentityOf)) != true
                ? SqlError.Of(SqlError.FeatureNotSupported, "cached plan must not change result type")
            : Fit(formats, columns.Count) ? null
            : SqlError.Of(States.ProtocolViolation, "bind message has invalid result formats");
        if (error is not null)
        {
            await session.CloseAsync(name);
            throw error;
        }

        output.Send('2');

        static (string, int) IdentityOf(Running.ResultColumn column) => (column.Name, PgOids.Of(column.Type).Oid);
        static bool Fit(ushort[] formats, int values) => (formats.Length <= 1 || formats.Length == values) && formats.All(format => format <= 1);
    }

    private Task DescribeAsync(Message message)
    {
        if (IsOfStatement(message))
        {
            var prepared = session.StatementOf(message.Text());
            output.Begin('t').Int16(prepared.Types.Count);
            foreach (var type in prepared.Types)
            {
                output.Int32(PgOids.Of(type).Oid);
            }

            output.End();
            RowMessages.Describe(output, prepared.Columns, formats: []);
        }
        else
        {
            var portal = session.PortalOf(message.Text());
            RowMessages.Describe(output, portal.Rows?.Columns, portal.Formats);
        }

        return Task.CompletedTask;
    }

    private async Task ExecuteAsync(Portal portal, int maxRows, CancellationToken cancellation, CancellationToken closing) =>
        Complete(await new Execution(session, _planner, output, closing).RunAsync(portal, maxRows, cancellation));

    private async Task CloseAsync(Message message)
    {
        if (IsOfStatement(message))
        {
            session.Deallocate(message.Text());
        }
        else
        {
            await session.CloseAsync(message.Text());
        }

        output.Send('3');
    }

    private static bool IsOfStatement(Message message) => message.Letter() switch
    {
        'S' => true,
        'P' => false,
        _ => throw SqlError.Of(States.ProtocolViolation, "a message names neither a statement nor a portal"),
    };

    /// <param name="tag">As <see cref="Execution.RunAsync"/> returns it.</param>
    private void Complete(string? tag)
    {
        if (tag is { Length: > 0 })
        {
            output.Begin('C').Text(tag).End();
        }
        else
        {
            output.Send(tag is null ? 's' : 'I');
        }
    }

    /// <summary>Runs work that a request to cancel and <c>statement_timeout</c> end.</summary>
    private async Task CancelableAsync(Func<CancellationToken, Task> work, CancellationToken closing)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(closing);
        if (SessionSettings.DurationOf("", session.Setting(SessionSettings.StatementTimeout)!) is { Ticks: > 0 } timeout)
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
            var isLate = running.IsCancellationRequested && !_isCanceled;

            // One SQLSTATE stands for both causes, so applications on psycopg and other drivers tell them apart by this text.
            throw SqlError.Of(States.Canceled, $"canceling statement due to {(isLate ? "statement timeout" : "user request")}");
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

    private void Report(Exception error)
    {
        if (States.Of(error) is not { } state)
        {
            PostgresListener.Failed(log, error);
            output.Report("ERROR", States.Internal, "internal error", "The log of the node has the cause.");
            return;
        }

        var message = Api.SqlRoutes.ErrorOf(error)?.Message ?? error.Message;
        PostgresListener.Note(log, session.ProcessId, $"error {state}");
        output.Report("ERROR", state, message, position: (error as SqlException)?.Position + _offset);
    }

    private ValueTask ReadyAsync()
    {
        foreach (var name in SessionSettings.Reported.Where(name => _reported.GetValueOrDefault(name) != session.Setting(name)))
        {
            output.Begin('S').Text(name).Text((_reported[name] = session.Setting(name))!).End();
        }

        output.Begin('Z').Byte((byte)(session.HasFailed ? 'E' : session.IsInBlock ? 'T' : 'I')).End();
        _isIdle = true;
        return output.FlushAsync();
    }
}
