namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's functions for session information, settings, the current time and sleeping.</summary>
internal static class PgSessionFunctions
{
    public static void AddTo(PgFunctions functions)
    {
        functions.Define(
            "current_user|current_role|session_user|user|getpgusername() name", (call, _) => call.Context.Session.User);
        functions.Define("pg_backend_pid() int4", (call, _) => call.Context.Session.ProcessId);
        functions.Define("inet_client_addr() inet", (call, _) => call.Context.Session.ClientEndpoint?.Address);
        functions.Define("inet_client_port() int4", (call, _) => call.Context.Session.ClientEndpoint?.Port);
        functions.Define("inet_server_addr() inet", (call, _) => call.Context.Session.ServerEndpoint?.Address);
        functions.Define("inet_server_port() int4", (call, _) => call.Context.Session.ServerEndpoint?.Port);
        functions.Define(
            "current_setting(text) text", (call, values) => GetSetting(call, (string)values[0]!, allowMissing: false));
        functions.Define(
            "current_setting(text, bool) text",
            (call, values) => GetSetting(call, (string)values[0]!, (bool)values[1]!));
        functions.Define("set_config(text, text, bool) text", SetConfig, isVolatile: true);
        functions.Define("current_query() text", (call, _) => call.Context.Session.Query);
        functions.Define("pg_settings_get_flags(text) text[]", (call, values) =>
            GetSetting(call, (string)values[0]!, allowMissing: true) is null ? null : new List<object?>());
        functions.Define("pg_sleep(float8) void", (call, values) => Sleep(call, (double)values[0]!), isVolatile: true);
        functions.Define(
            "pg_sleep_for(interval) void",
            (call, values) => Sleep(call, (double)((Interval)values[0]!).Span / 1e6),
            isVolatile: true);
        functions.Define(
            "pg_sleep_until(timestamptz) void", (call, values) => SleepUntil(call, values[0]!), isVolatile: true);
        functions.Define("gen_random_uuid() uuid", (_, _) => Guid.NewGuid().ToString(), isVolatile: true);
        functions.Define(
            "now|current_timestamp|transaction_timestamp() timestamptz",
            (call, _) => PgTimes.BoxTimestamp(GetTransactionStart(call)));
        functions.Define(
            "current_timestamp(int4) timestamptz",
            (call, values) => PgTimes.BoxTimestamp(RoundToPrecision(GetTransactionStart(call), values)));
        functions.Define(
            "localtimestamp() timestamp", (call, _) => PgTimes.BoxTimestamp(GetLocalTransactionStart(call)));
        functions.Define(
            "localtimestamp(int4) timestamp",
            (call, values) => PgTimes.BoxTimestamp(RoundToPrecision(GetLocalTransactionStart(call), values)));
        functions.Define(
            "localtime() time", (call, _) => PgTimes.BoxTime(PgTimes.TimeOf(GetLocalTransactionStart(call))));
        functions.Define(
            "localtime(int4) time",
            (call, values) =>
                PgTimes.BoxTime(RoundToPrecision(PgTimes.TimeOf(GetLocalTransactionStart(call)), values)));
        functions.Define("current_date() date", (call, _) => PgTimes.DateOf(GetLocalTransactionStart(call)));
        functions.Define(
            "statement_timestamp() timestamptz", (call, _) => PgTimes.Timestamp(call.Context.StatementStart));
        functions.Define(
            "clock_timestamp() timestamptz",
            (_, _) => PgTimes.Timestamp(TimeProvider.System.GetUtcNow()),
            isVolatile: true);
    }

    /// <summary>The start of the transaction as a local time of the session's zone, in microseconds.</summary>
    public static long GetLocalTransactionStart(PgCall call) => PgZones.ToLocal(GetTransactionStart(call), call.Zone);

    private static long GetTransactionStart(PgCall call) =>
        PgTimes.MicrosOf(PgTimes.Timestamp(call.Context.Session.TransactionStart));

    private static long RoundToPrecision(long micros, object?[] arguments) =>
        PgTimes.Round(micros, Math.Clamp((int)arguments[0]!, 0, 6));

    private static string? GetSetting(PgCall call, string name, bool allowMissing)
    {
        var value = call.Context.Session.Setting(name);
        if (value is null && !allowMissing)
        {
            throw SqlError.Of(SqlError.UndefinedObject, $"unrecognized configuration parameter \"{name}\"");
        }

        return value;
    }

    private static string? SetConfig(PgCall call, object?[] values)
    {
        call.Context.Session.Set((string)values[0]!, (string)values[1]!, (bool)values[2]!);
        return call.Context.Session.Setting((string)values[0]!);
    }

    private static string SleepUntil(PgCall call, object timestamp)
    {
        var endSeconds = PgTimes.MicrosOf(timestamp) / 1e6;
        var nowSeconds = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() / 1e3;
        return Sleep(call, endSeconds - nowSeconds);
    }

    /// <summary>
    /// Blocks the thread, because expressions are evaluated synchronously. The duration is limited so that a forgotten
    /// statement cannot block a thread indefinitely.
    /// </summary>
    private static string Sleep(PgCall call, double requestedSeconds)
    {
        const int MaxSeconds = 600;
        if (requestedSeconds is > MaxSeconds or double.NaN)
        {
            throw SqlError.Of(SqlError.ProgramLimitExceeded, $"pg_sleep waits for at most {MaxSeconds} seconds");
        }

        var seconds = Math.Max(requestedSeconds, 0);
        Task.Delay(TimeSpan.FromSeconds(seconds), call.Context.Cancellation).GetAwaiter().GetResult();
        return "";
    }
}
