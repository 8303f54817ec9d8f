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
    /// <exception cref="CommandException">It does not have that form.</exception>
    public void Define(string assignment)
    {
        var equals = assignment.IndexOf('=', StringComparison.Ordinal);
        Define(
            assignment[..Math.Max(equals, 0)],
            equals > 0 ? assignment[(equals + 1)..] : throw new CommandException($"--define needs NAME=VALUE, not '{assignment}'"));
    }

    public bool Undefine(string name) => _values.Remove(name);

    /// <returns>The statement with its variables substituted. Undefined variables stay unchanged.</returns>
    public string Substitute(string statement)
    {
        var result = new StringBuilder();
        var scanner = new SqlScanner();
        var at = 0;
        while (statement.IndexOf("${", at, StringComparison.Ordinal) is >= 0 and var start && statement.IndexOf('}', start) is >= 0 and var end)
        {
            Append(statement[at..start]);
            Append(!_values.TryGetValue(statement[(start + 2)..end], out var value) ? statement[start..(end + 1)]
                // Inside a string literal, double the value's quotes, which would otherwise end the literal.
                : scanner.Place == SqlRegion.Text ? value.Replace("'", "''", StringComparison.Ordinal)
                : value);
            at = end + 1;
        }

        return result.Append(statement, at, statement.Length - at).ToString();

        void Append(string part)
        {
            result.Append(part);
            foreach (var character in part)
            {
                scanner.Read(character);
            }
        }
    }
}
