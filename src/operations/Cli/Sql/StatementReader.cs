using System.Runtime.CompilerServices;
using System.Text;
using Milena.Client.Sql;
using Milena.Platform.Text;

namespace Milena.Cli.Sql;

/// <summary>
/// Divides text into statements, which end with a semicolon, and into the shell's own commands, which may end with
/// their line.
/// </summary>
internal static class StatementReader
{
    /// <returns>
    /// Each statement as soon as it is complete, without the comments before it, and where it begins.
    /// </returns>
    public static async IAsyncEnumerable<(string Text, TextPlace Start)> ReadAsync(
        TextReader text, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var pending = new StringBuilder();
        var scanner = new SqlScanner();
        var start = default(TextPlace);
        var lineNumber = 0;
        // A read from a terminal cannot be cancelled, so WaitAsync abandons it.
        while (await text.ReadLineAsync(cancellation).AsTask().WaitAsync(cancellation) is { } line)
        {
            lineNumber++;
            foreach (var (index, character) in line.Append('\n').Index())
            {
                if (pending.Length == 0)
                {
                    start = new TextPlace(lineNumber, index + 1);
                }

                pending.Append(character);
                if (scanner.Read(character))
                {
                    yield return (pending.ToString(), start);
                    pending = new StringBuilder();
                    scanner = new SqlScanner();
                }
                else if (scanner is { LastSignificantChar: '\0', Region: SqlRegion.Code })
                {
                    // So far there were only blanks and comments.
                    pending.Clear();
                }
            }

            // Check only text that began on this line, so that a long statement is not scanned again for each line.
            if (pending.Length <= line.Length + 1 && ShellCommands.IsShellCommand(pending.ToString()))
            {
                yield return (pending.ToString().Trim(), start);
                pending = new StringBuilder();
                scanner = new SqlScanner();
            }
        }

        // An unterminated block comment may have swallowed later statements. Return it as a statement, so that the
        // server reports the error.
        if (scanner.LastSignificantChar != '\0' || scanner.Region == SqlRegion.BlockComment)
        {
            yield return (pending.ToString().Trim(), start);
        }
    }

    /// <summary>Whether the input is complete, so that Enter should run it.</summary>
    public static bool IsComplete(string text)
    {
        var scanner = new SqlScanner();
        foreach (var character in text)
        {
            scanner.Read(character);
        }

        return scanner is { LastSignificantChar: ';' or '\0', Region: SqlRegion.Code or SqlRegion.LineComment }
            || ShellCommands.IsShellCommand(text);
    }
}
