using Milena.Platform.Text;
using Milena.Sql.Testing;

namespace Milena.Cli.Sql;

/// <summary><c>milena sql test</c>: lets users test their SQL statements without a broker.</summary>
public sealed class SqlTestCommand : ICommand
{
    public string Name => "sql test";

    public string Summary => "run SQL statements over records, without a broker";

    public string Help => """
        < cases.jsonl > results.jsonl

        Reads a JSON object a line: "statements", a list of SQL texts, and if you like "properties", "topics", "inputs" and more.
        Writes a JSON object a line, with the records that the statements wrote, or their error. Each case begins with nothing.

          echo '{"statements": ["CREATE STREAM s (k STRING KEY, v INT) WITH (KAFKA_TOPIC='"'s'"', VALUE_FORMAT='"'JSON'"');",
                                "CREATE STREAM big AS SELECT * FROM s WHERE v > 9;"],
                 "topics": [{"name": "s", "partitions": 1, "replicas": 1}], "inputs": [{"topic": "s", "key": "a", "value": {"V": 10}}]}' |
            tr -d '\n' | milena sql test
        """;

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        if (arguments is [var first, ..])
        {
            throw new CommandException(
                $"'{first}' is not understood: milena sql test reads its cases from standard input.");
        }

        // Read UTF-8, whatever the console's encoding is.
        using var input = new TextLines(UserFiles.OpenInput(CancellationToken.None));
        try
        {
            await SqlTests.RunAsync(input, terminal.Output);
            return ExitCodes.Success;
        }
        catch (EncodingException e)
        {
            throw new CommandException(e.Message);
        }
    }
}
