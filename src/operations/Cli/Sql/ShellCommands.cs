using System.Text.RegularExpressions;
using Milena.Client.Sql;

namespace Milena.Cli.Sql;

/// <summary>The shell's built-in commands, which are interpreted locally instead of being sent to the server.</summary>
internal sealed partial class ShellCommands(SqlShell shell, Screen screen)
{
    private const string Help = """
        Statements end with a semicolon, and may have several lines. These commands need none:

          help                      this text
          exit, quit                leave; so does Ctrl+D
          clear                     clear the screen
          history                   what was typed in this session
          dialect [ksql|postgres]   show or change the dialect of statements
          output [TABULAR|JSON|CSV] how results are written
          run script 'FILE'         run the statements of a file
          spool 'FILE'|OFF          also write the session into a file
          server [URL]              show or change the server
          version                   versions of this program and the server
          set cli WRAP ON|OFF       show long values on several lines, or cut them
          set cli COLUMN-WIDTH N    of each column; 0: as wide as its values

        For the session:

          SET 'auto.offset.reset'='earliest';  a setting for what follows
          UNSET 'auto.offset.reset';
          DEFINE name='value';                 a variable: ${name} in statements
          UNDEFINE name;
          SHOW VARIABLES;

        Ctrl+C ends a query with EMIT CHANGES. Up and down go through the history.
        Tab completes words, functions, and names of streams, tables and columns.
        """;

    /// <summary>Whether a line is a built-in command, and so needs no semicolon.</summary>
    public static bool IsShellCommand(string text) => Command().IsMatch(text);

    /// <returns>False if the statement is not a shell command.</returns>
    /// <exception cref="ShellException">It is a shell command with invalid arguments.</exception>
    public async Task<bool> TryRunAsync(string statement, CancellationToken cancellation)
    {
        if (!IsShellCommand(statement))
        {
            return false;
        }

        var words = Word()
            .Matches(statement.Trim().TrimEnd(';'))
            .Select(UnquoteWord)
            .ToArray();
        switch ((words[0].ToLowerInvariant(), words[1..]))
        {
            case ("help", []):
                screen.WriteLine(Help);
                break;
            case ("exit" or "quit", []):
                shell.HasEnded = true;
                break;
            case ("clear", []):
                screen.Clear();
                break;
            case ("history", []):
                foreach (var (number, typed) in shell.History.Index())
                {
                    screen.WriteLine($"{number + 1,4}: {typed}");
                }

                break;
            case ("dialect", []):
                screen.WriteLine($"The dialect is {GetDialectName(shell.Dialect)}.");
                break;
            case ("dialect", [var dialect]):
                shell.Dialect = ParseDialect(dialect)
                    ?? throw new ShellException($"'{dialect}' is no dialect. There are ksql and postgres.");
                break;
            case ("output", []):
                screen.WriteLine($"The output is {GetFormatName(shell.Format)}.");
                break;
            case ("output", [var format]):
                shell.Format = ParseFormat(format)
                    ?? throw new ShellException($"'{format}' is no output. There are TABULAR, JSON and CSV.");
                break;
            case ("run", [_, var file]):
                await shell.RunScriptAsync(file, cancellation);
                break;
            case ("spool", [var off]) when off.Equals("OFF", StringComparison.OrdinalIgnoreCase):
                screen.StopSpool();
                break;
            case ("spool", []):
                screen.WriteLine(
                    screen.Spool is { } spool
                        ? $"The session is written into {spool}."
                        : "The session is written into no file.");
                break;
            case ("spool", [var file]):
                StartSpool(file);
                break;
            case ("server", []):
                screen.WriteLine(shell.Server.ToString());
                break;
            case ("server", [var address]):
                shell.Connect(address);
                await WriteVersionAsync(cancellation);
                break;
            case ("version", []):
                await WriteVersionAsync(cancellation);
                break;
            case ("set", [_, var setting, var value]):
                ChangeTableSetting(setting.ToUpperInvariant(), value);
                break;
            default:
                throw new ShellException($"'{statement.Trim()}' is not understood. Try: help");
        }

        return true;
    }

    /// <returns>Null if the name is not a format.</returns>
    public static OutputFormat? ParseFormat(string name) => name.ToUpperInvariant() switch
    {
        "TABULAR" or "TABLE" => OutputFormat.Table,
        "JSON" => OutputFormat.Json,
        "CSV" => OutputFormat.Csv,
        _ => null,
    };

    /// <returns>Null if the name is not a dialect.</returns>
    public static SqlDialect? ParseDialect(string name) => name.ToUpperInvariant() switch
    {
        "KSQL" or "KSQLDB" => SqlDialect.Ksql,
        "POSTGRES" or "POSTGRESQL" => SqlDialect.Postgres,
        _ => null,
    };

    public static string GetDialectName(SqlDialect dialect) => dialect == SqlDialect.Postgres ? "postgres" : "ksql";

    public async Task WriteVersionAsync(CancellationToken cancellation)
    {
        screen.WriteLine($"Milena {typeof(ShellCommands).Assembly.GetName().Version?.ToString(3)}");
        var server = await shell.Client.GetServerInfoAsync(cancellation);
        screen.WriteLine($"Server {server.Version} at {shell.Server}, {server.Status}, cluster {server.ClusterId}");
    }

    private static string UnquoteWord(Match word)
    {
        var quoted = word.Groups[1];
        return quoted.Success ? quoted.Value.Replace("''", "'", StringComparison.Ordinal) : word.Value;
    }

    private static string GetFormatName(OutputFormat format) =>
        format == OutputFormat.Table ? "TABULAR" : format.ToString().ToUpperInvariant();

    private void StartSpool(string file)
    {
        try
        {
            screen.StartSpool(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new ShellException(e.Message);
        }
    }

    private void ChangeTableSetting(string setting, string value) =>
        shell.Table = (setting, value.ToUpperInvariant()) switch
        {
            ("WRAP", "ON") => shell.Table with { Wraps = true },
            ("WRAP", "OFF") => shell.Table with { Wraps = false },
            ("COLUMN-WIDTH", var width) when ushort.TryParse(width, out var number) =>
                shell.Table with { ColumnWidth = number },
            _ => throw new ShellException(
                "There are: set cli WRAP ON, set cli WRAP OFF, and set cli COLUMN-WIDTH with a number."),
        };

    /// <summary>Matches a single line with a built-in command, its arguments and an optional semicolon.</summary>
    [GeneratedRegex(
        @"^\s*(help|exit|quit|clear|history|dialect|output|run\s+script|spool|server|version|set\s+cli)"
            + @"(\s[^\n]*)?;?\s*$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Command();

    /// <summary>Matches a single-quoted string, whose content is captured, or an unquoted word.</summary>
    [GeneratedRegex(@"'((?:[^']|'')*)'|\S+")]
    private static partial Regex Word();
}

/// <summary>An error that the shell detects itself, not the server.</summary>
internal sealed class ShellException(string message) : Exception(message);
