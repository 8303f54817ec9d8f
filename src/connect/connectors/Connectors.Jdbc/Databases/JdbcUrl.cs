using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>The parts of a JDBC URL.</summary>
/// <param name="Scheme">What follows <c>jdbc:</c>, such as <c>mysql</c>.</param>
/// <param name="Database">The name of the database, or its file; null for none.</param>
/// <param name="Properties">The names are case-insensitive.</param>
internal sealed record JdbcUrl(string Scheme, IReadOnlyList<JdbcHost> Hosts, string? Database, IReadOnlyDictionary<string, string> Properties)
{
    private const string Prefix = "jdbc:";

    public static bool IsOne(string text) => text.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase);

    /// <exception cref="ConfigException">The URL is malformed.</exception>
    public static JdbcUrl Parse(string text)
    {
        var rest = text[Prefix.Length..];
        var colon = rest.IndexOf(':');
        var scheme = (colon < 0 ? rest : rest[..colon]).ToLowerInvariant();
        rest = colon < 0 ? "" : rest[(colon + 1)..];
        return scheme switch
        {
            "mysql" or "mariadb" => ParseWithQuery(scheme, WithoutVariant(rest), 3306),
            "postgresql" => ParseWithQuery(scheme, rest, 5432),
            "sqlserver" => ParseSqlServer(rest),
            "sqlite" => ParseSqlite(rest),
            _ => ParseOther(scheme, rest),
        };
    }

    /// <summary>Removes a variant, as in <c>mysql:replication://</c>. Such URLs list several servers; the first that responds is used.</summary>
    private static string WithoutVariant(string rest)
    {
        var slashes = rest.IndexOf("//", StringComparison.Ordinal);
        return slashes > 0 && rest[slashes - 1] == ':' ? rest[slashes..] : rest;
    }

    private static JdbcUrl ParseWithQuery(string scheme, string rest, int port)
    {
        var mark = rest.IndexOf('?');
        var properties = Pairs(mark < 0 ? "" : rest[(mark + 1)..], '&', Uri.UnescapeDataString);
        var place = mark < 0 ? rest : rest[..mark];
        if (!place.StartsWith("//", StringComparison.Ordinal))
        {
            // In PostgreSQL's Java driver, 'jdbc:postgresql:shop' and 'jdbc:postgresql:/' mean localhost.
            if (scheme != "postgresql")
            {
                throw Malformed(scheme, "//host:port/database");
            }

            return new JdbcUrl(scheme, [new JdbcHost("localhost", port)], NullIfEmpty(Uri.UnescapeDataString(place.TrimStart('/'))), properties);
        }

        var slash = place.IndexOf('/', 2);
        var authority = slash < 0 ? place[2..] : place[2..slash];
        var at = authority.LastIndexOf('@');
        if (at >= 0)
        {
            var (user, password) = Split(authority[..at], ':');
            properties.TryAdd("user", Uri.UnescapeDataString(user));
            if (password is not null)
            {
                properties.TryAdd("password", Uri.UnescapeDataString(password));
            }

            authority = authority[(at + 1)..];
        }

        var hosts = authority.Split(',').Select(host => JdbcHost.Parse(host, port)).ToList();
        return new JdbcUrl(scheme, hosts, slash < 0 ? null : NullIfEmpty(Uri.UnescapeDataString(place[(slash + 1)..])), properties);
    }

    private static JdbcUrl ParseSqlServer(string rest)
    {
        if (!rest.StartsWith("//", StringComparison.Ordinal))
        {
            throw Malformed("sqlserver", "//host:port;databaseName=shop");
        }

        var (place, settings) = Split(rest[2..], ';');
        var properties = Pairs(settings ?? "", ';', value => value is ['{', .., '}'] ? value[1..^1].Replace("}}", "}") : value);
        var host = place.Length == 0 ? properties.GetValueOrDefault("serverName", "localhost") : place;
        return new JdbcUrl(
            "sqlserver",
            [JdbcHost.Parse(host, 0)],
            properties.GetValueOrDefault("databaseName") ?? properties.GetValueOrDefault("database"),
            properties);
    }

    private static JdbcUrl ParseSqlite(string rest)
    {
        var (file, query) = Split(rest, '?');
        return new JdbcUrl("sqlite", [], file.Length == 0 ? ":memory:" : file, Pairs(query ?? "", '&', Uri.UnescapeDataString));
    }

    /// <summary>Only an installed dialect knows the form of its address, so <see cref="Database"/> gets all that precedes the properties.</summary>
    private static JdbcUrl ParseOther(string scheme, string rest)
    {
        // Oracle's URLs may have a password in quotes.
        var quoted = rest.IndexOf('"') is >= 0 and var open && !rest.AsSpan(0, open).Contains('?') ? Math.Max(rest.IndexOf('"', open + 1), 0) : 0;
        var (address, query) = Split(rest[quoted..], '?');
        return new JdbcUrl(scheme, [], rest[..quoted] + address, Pairs(query ?? "", '&', Uri.UnescapeDataString));
    }

    /// <summary>Parses name=value pairs. If the separator is a semicolon, a value in braces may contain it.</summary>
    private static Dictionary<string, string> Pairs(string text, char separator, Func<string, string> decode)
    {
        var pairs = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var start = 0;
        var inBraces = false;
        for (var i = 0; i <= text.Length; i++)
        {
            if (i < text.Length && (text[i] != separator || inBraces))
            {
                inBraces = separator == ';' && (text[i] == '{' || (inBraces && text[i] != '}'));
                continue;
            }

            var (name, value) = Split(text[start..i], '=');
            if (name.Trim().Length > 0)
            {
                pairs[name.Trim()] = decode(value ?? "");
            }

            start = i + 1;
        }

        return pairs;
    }

    private static (string First, string? Second) Split(string text, char separator) =>
        text.Split(separator, 2) is [var first, var second] ? (first, second) : (text, null);

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;

    private static ConfigException Malformed(string scheme, string form) => new($"The connection URL must look like jdbc:{scheme}:{form}.");
}

/// <param name="Port">0 if the URL has no port and the driver must find it.</param>
internal sealed record JdbcHost(string Name, int Port)
{
    public static JdbcHost Parse(string text, int defaultPort)
    {
        var colon = text.LastIndexOf(':');
        if (colon < 0 || text.EndsWith(']'))
        {
            return new JdbcHost(NameOf(text), defaultPort);
        }

        return int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= ushort.MaxValue
            ? new JdbcHost(NameOf(text[..colon]), port)
            : throw new ConfigException($"'{text[(colon + 1)..]}' in the connection URL is no port.");
    }

    private static string NameOf(string text) => text.Length == 0 ? "localhost" : text is ['[', .., ']'] ? text[1..^1] : text;
}
