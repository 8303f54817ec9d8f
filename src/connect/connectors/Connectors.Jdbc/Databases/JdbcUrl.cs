using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>The parts of a JDBC URL.</summary>
/// <param name="Scheme">What follows <c>jdbc:</c>, such as <c>mysql</c>.</param>
/// <param name="Database">The name of the database, or its file; null for none.</param>
/// <param name="Properties">The names are case-insensitive.</param>
internal sealed record JdbcUrl(
    string Scheme, IReadOnlyList<JdbcHost> Hosts, string? Database, IReadOnlyDictionary<string, string> Properties)
{
    private const string Prefix = "jdbc:";
    private const int MySqlPort = 3306;
    private const int PostgreSqlPort = 5432;

    public static bool IsJdbcUrl(string text) => text.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase);

    /// <exception cref="ConfigException">The URL is malformed.</exception>
    public static JdbcUrl Parse(string text)
    {
        var (schemeText, afterScheme) = SplitAtFirst(text[Prefix.Length..], ':');
        var scheme = schemeText.ToLowerInvariant();
        var rest = afterScheme ?? "";
        return scheme switch
        {
            "mysql" or "mariadb" => ParseWithQuery(scheme, RemoveVariant(rest), MySqlPort),
            "postgresql" => ParseWithQuery(scheme, rest, PostgreSqlPort),
            "sqlserver" => ParseSqlServer(rest),
            "sqlite" => ParseSqlite(rest),
            _ => ParseOther(scheme, rest),
        };
    }

    /// <summary>
    /// Removes a variant, as in <c>mysql:replication://</c>. Such URLs list several servers; the first that responds is
    /// used.
    /// </summary>
    private static string RemoveVariant(string rest)
    {
        var slashes = rest.IndexOf("//", StringComparison.Ordinal);
        return slashes > 0 && rest[slashes - 1] == ':' ? rest[slashes..] : rest;
    }

    private static JdbcUrl ParseWithQuery(string scheme, string rest, int port)
    {
        var (address, query) = SplitAtFirst(rest, '?');
        var properties = ParseProperties(query ?? "", '&', Uri.UnescapeDataString);
        if (!address.StartsWith("//", StringComparison.Ordinal))
        {
            // In PostgreSQL's Java driver, 'jdbc:postgresql:shop' and 'jdbc:postgresql:/' mean localhost.
            if (scheme != "postgresql")
            {
                throw CreateMalformedUrlError(scheme, "//host:port/database");
            }

            return new JdbcUrl(
                scheme,
                [new JdbcHost("localhost", port)],
                NullIfEmpty(Uri.UnescapeDataString(address.TrimStart('/'))),
                properties);
        }

        var (authority, path) = SplitAtFirst(address[2..], '/');
        var at = authority.LastIndexOf('@');
        if (at >= 0)
        {
            var (user, password) = SplitAtFirst(authority[..at], ':');
            properties.TryAdd("user", Uri.UnescapeDataString(user));
            if (password is not null)
            {
                properties.TryAdd("password", Uri.UnescapeDataString(password));
            }

            authority = authority[(at + 1)..];
        }

        var hosts = authority.Split(',').Select(host => JdbcHost.Parse(host, port)).ToList();
        var database = NullIfEmpty(Uri.UnescapeDataString(path ?? ""));
        return new JdbcUrl(scheme, hosts, database, properties);
    }

    private static JdbcUrl ParseSqlServer(string rest)
    {
        if (!rest.StartsWith("//", StringComparison.Ordinal))
        {
            throw CreateMalformedUrlError("sqlserver", "//host:port;databaseName=shop");
        }

        var (address, settings) = SplitAtFirst(rest[2..], ';');
        var properties = ParseProperties(settings ?? "", ';', RemoveBraces);
        var host = address.Length == 0 ? properties.GetValueOrDefault("serverName", "localhost") : address;
        return new JdbcUrl(
            "sqlserver",
            [JdbcHost.Parse(host, defaultPort: 0)],
            properties.GetValueOrDefault("databaseName") ?? properties.GetValueOrDefault("database"),
            properties);
    }

    private static string RemoveBraces(string value) =>
        value is ['{', .., '}'] ? value[1..^1].Replace("}}", "}") : value;

    private static JdbcUrl ParseSqlite(string rest)
    {
        var (file, query) = SplitAtFirst(rest, '?');
        var database = file.Length == 0 ? ":memory:" : file;
        return new JdbcUrl("sqlite", [], database, ParseProperties(query ?? "", '&', Uri.UnescapeDataString));
    }

    /// <summary>
    /// Parses the URL of an installed dialect. Only that dialect knows the address format, so everything before the
    /// properties is stored unparsed in <see cref="Database"/>.
    /// </summary>
    private static JdbcUrl ParseOther(string scheme, string rest)
    {
        // Oracle's URLs may have a password in quotes.
        var searchStart = 0;
        var openingQuote = rest.IndexOf('"');
        if (openingQuote >= 0 && !rest.AsSpan(0, openingQuote).Contains('?'))
        {
            var closingQuote = rest.IndexOf('"', openingQuote + 1);
            searchStart = Math.Max(closingQuote, 0);
        }

        var (address, query) = SplitAtFirst(rest[searchStart..], '?');
        return new JdbcUrl(
            scheme, [], rest[..searchStart] + address, ParseProperties(query ?? "", '&', Uri.UnescapeDataString));
    }

    /// <summary>Parses name=value pairs. If the separator is a semicolon, a value in braces may contain it.</summary>
    private static Dictionary<string, string> ParseProperties(string text, char separator, Func<string, string> decode)
    {
        var pairs = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var start = 0;
        var inBraces = false;
        for (var i = 0; i <= text.Length; i++)
        {
            var endsPair = i == text.Length || (text[i] == separator && !inBraces);
            if (!endsPair)
            {
                if (separator == ';' && text[i] is '{' or '}')
                {
                    inBraces = text[i] == '{';
                }

                continue;
            }

            var (name, value) = SplitAtFirst(text[start..i], '=');
            if (name.Trim().Length > 0)
            {
                pairs[name.Trim()] = decode(value ?? "");
            }

            start = i + 1;
        }

        return pairs;
    }

    private static (string First, string? Second) SplitAtFirst(string text, char separator) =>
        text.Split(separator, 2) is [var first, var second] ? (first, second) : (text, null);

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;

    private static ConfigException CreateMalformedUrlError(string scheme, string form) =>
        new($"The connection URL must look like jdbc:{scheme}:{form}.");
}

/// <param name="Port">0 if the URL has no port and the driver must find it.</param>
internal sealed record JdbcHost(string Name, int Port)
{
    public static JdbcHost Parse(string text, int defaultPort)
    {
        var colon = text.LastIndexOf(':');
        if (colon < 0 || text.EndsWith(']'))
        {
            return new JdbcHost(ParseHostName(text), defaultPort);
        }

        if (!int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            || port is <= 0 or > ushort.MaxValue)
        {
            throw new ConfigException($"'{text[(colon + 1)..]}' in the connection URL is no port.");
        }

        return new JdbcHost(ParseHostName(text[..colon]), port);
    }

    private static string ParseHostName(string text) => text switch
    {
        "" => "localhost",
        ['[', .. var ipv6Address, ']'] => ipv6Address,
        _ => text,
    };
}
