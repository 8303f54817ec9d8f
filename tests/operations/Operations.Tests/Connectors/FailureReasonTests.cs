using Milena.Operations.Connectors;

namespace Milena.Operations.Tests.Connectors;

public sealed class FailureReasonTests
{
    [Theory]
    [InlineData(
        "System.IO.FileNotFoundException: Could not find file '/tmp/a'.\n   at System.IO.File.Open()",
        "Could not find file '/tmp/a'.")]
    [InlineData(
        "Milena.Connect.Api.ConnectException: The table cannot be read.\n ---> Npgsql.NpgsqlException (0x80004005): Failed to connect to db:5432\n   at Npgsql.Open()\n   --- End of inner exception stack trace ---\n   at Run()",
        "The table cannot be read: Failed to connect to db:5432")]
    [InlineData(
        "org.apache.kafka.connect.errors.ConnectException: Exiting WorkerSinkTask due to unrecoverable exception.\n\tat org.apache.Task.run(Task.java:1)\nCaused by: java.sql.SQLException: Access denied for user 'x'\n\t... 10 more",
        "Exiting WorkerSinkTask due to unrecoverable exception: Access denied for user 'x'")]
    [InlineData("no stack at all", "no stack at all")]
    [InlineData("java.lang.NullPointerException\n\tat a.b(c.java:1)", "java.lang.NullPointerException")]
    public void Summarize_reduces_a_stack_trace_to_its_messages(string trace, string reason) =>
        Assert.Equal(reason, FailureTrace.Summarize(trace));
}
