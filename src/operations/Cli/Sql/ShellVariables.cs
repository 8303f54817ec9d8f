using System.Text;
using Milena.Client.Sql;

namespace Milena.Cli.Sql;

/// <summary>The variables of <c>DEFINE</c>, which statements use as <c>${name}</c>.</summary>
internal sealed class ShellVariables
{
    private readonly SortedDictionary<string, string> _values = new(StringComparer.OrdinalIgnoreCase);

    public IEnumerable<KeyValuePair<string, string>> All => _values;

    public void Define(string name, string value) => _values[name] = value;

    /// <param name="assignment"><c>NAME=VALUE</c>, from the command line.</param>
    /// <exception cref="CommandException">The assignment is not of the form <c>NAME=VALUE</c>.</exception>
    public void Define(string assignment)
    {
        var equals = assignment.IndexOf('=', StringComparison.Ordinal);
        if (equals <= 0)
        {
            throw new CommandException($"--define needs NAME=VALUE, not '{assignment}'");
        }

        Define(assignment[..equals], assignment[(equals + 1)..]);
    }

    public bool Undefine(string name) => _values.Remove(name);

    /// <returns>The statement with its variables substituted. Undefined variables stay unchanged.</returns>
    public string Substitute(string statement)
    {
        var result = new StringBuilder();
        var scanner = new SqlScanner();
        var position = 0;
        while (FindPlaceholder(statement, position) is (var start, var end))
        {
            AppendAndScan(statement[position..start]);
            var name = statement[(start + "${".Length)..end];
            if (!_values.TryGetValue(name, out var value))
            {
                AppendAndScan(statement[start..(end + 1)]);
            }
            else if (scanner.Region == SqlRegion.Text)
            {
                // Inside a string literal, double the value's quotes, which would otherwise end the literal.
                AppendAndScan(value.Replace("'", "''", StringComparison.Ordinal));
            }
            else
            {
                AppendAndScan(value);
            }

            position = end + 1;
        }

        return result.Append(statement, position, statement.Length - position).ToString();

        void AppendAndScan(string part)
        {
            result.Append(part);
            foreach (var character in part)
            {
                scanner.Read(character);
            }
        }
    }

    /// <returns>
    /// The positions of the first and the last character of the next <c>${name}</c>; null if there is none.
    /// </returns>
    private static (int Start, int End)? FindPlaceholder(string statement, int position)
    {
        var start = statement.IndexOf("${", position, StringComparison.Ordinal);
        if (start < 0)
        {
            return null;
        }

        var end = statement.IndexOf('}', start);
        return end < 0 ? null : (start, end);
    }
}
