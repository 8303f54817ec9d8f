using System.Text.RegularExpressions;

namespace Milena.Connectors.Mqtt;

/// <summary>One statement of Stream Reactor's language: <c>INSERT INTO target SELECT * FROM source</c>.</summary>
internal sealed partial record Kcql(string Target, string Source)
{
    private const string ExpectedSyntax = "INSERT INTO target SELECT * FROM source";

    /// <param name="text">Statements with semicolons between them.</param>
    /// <exception cref="ConfigException">A statement has unsupported syntax.</exception>
    public static IReadOnlyList<Kcql> Parse(string text)
    {
        var statements = new List<Kcql>();
        foreach (var statement in text.Split(
            ';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var match = Statement().Match(statement);
            if (!match.Success)
            {
                throw new ConfigException(MqttConfig.Kcql, statement, $"A statement looks like {ExpectedSyntax}");
            }

            if (match.Groups["rest"].Value is { Length: > 0 } rest)
            {
                throw new ConfigException(
                    MqttConfig.Kcql, statement,
                    $"'{rest}' is not supported. Payloads are kept as they are, and value.converter and transforms change them.");
            }

            statements.Add(new Kcql(Unquote(match.Groups["target"].Value), Unquote(match.Groups["source"].Value)));
        }

        if (statements.Count <= 0)
        {
            throw new ConfigException(MqttConfig.Kcql, text, $"A statement looks like {ExpectedSyntax}");
        }

        return statements;
    }

    private static string Unquote(string name) => name[0] is '`' or '\'' or '"' ? name[1..^1] : name;

    /// <summary>
    /// Matches one statement. The names may be quoted; the group "rest" captures any unsupported clauses.
    /// </summary>
    [GeneratedRegex(
        """^INSERT\s+INTO\s+(?<target>`[^`]+`|'[^']+'|"[^"]+"|\S+)\s+SELECT\s+\*\s+FROM\s+(?<source>`[^`]+`|'[^']+'|"[^"]+"|\S+)\s*(?<rest>.*)$""",
        RegexOptions.IgnoreCase | RegexOptions.Singleline | RegexOptions.CultureInvariant)]
    private static partial Regex Statement();
}
