namespace Milena.Connectors.Jdbc;

/// <summary>Finds the dialect for a JDBC URL or a connection string.</summary>
internal static class Dialects
{
    private const string Suffix = "databasedialect";

    /// <summary>Maps a JDBC scheme to the optional Milena package that supports the database.</summary>
    private static readonly Dictionary<string, string> Packages = new()
    {
        ["oracle"] = "Milena.Connectors.Oracle",
        ["duckdb"] = "Milena.Connectors.DuckDb",
        ["firebird"] = "Milena.Connectors.Firebird",
        ["firebirdsql"] = "Milena.Connectors.Firebird",
    };

    /// <param name="installed">
    /// The dialects from installed packages. Enumerated only if the scheme is not built in.
    /// </param>
    public static Dialect GetByScheme(string scheme, bool quotesNames, IEnumerable<DatabaseDialect> installed) =>
        FindDialect(scheme, quotesNames, installed) ?? throw new ConfigException(
            $"No driver for 'jdbc:{scheme}:' is known. There are {string.Join(", ", ListSchemes(installed).Select(item => $"jdbc:{item}:"))}. "
            + GetInstallAdvice(scheme));

    /// <param name="name">
    /// The value of <c>dialect.name</c>, named as in Confluent's connector. If null or empty, the dialect is guessed.
    /// </param>
    public static Dialect GetForConnectionString(
        string text, string? name, bool quotesNames, IEnumerable<DatabaseDialect> installed)
    {
        var scheme = (name ?? "").Trim().ToLowerInvariant();
        if (scheme.Length == 0)
        {
            scheme = GuessScheme(text);
        }
        else if (scheme.EndsWith(Suffix, StringComparison.Ordinal))
        {
            scheme = scheme[..^Suffix.Length];
        }

        return FindDialect(scheme, quotesNames, installed) ?? throw new ConfigException(
            Database.DialectName, name,
            $"It may be {string.Join(", ", ListSchemes(installed))}, also with DatabaseDialect behind it. {GetInstallAdvice(scheme)}");
    }

    private static Dialect? FindDialect(string scheme, bool quotesNames, IEnumerable<DatabaseDialect> installed) =>
        scheme switch
        {
            "mysql" or "mariadb" => new MySqlDialect { QuotesNames = quotesNames },
            "postgresql" => new PostgreSqlDialect { QuotesNames = quotesNames },
            "sqlserver" => new SqlServerDialect { QuotesNames = quotesNames },
            "sqlite" => new SqliteDialect { QuotesNames = quotesNames },
            _ => FindInstalledDialect(scheme, quotesNames, installed),
        };

    private static InstalledDialect? FindInstalledDialect(
        string scheme, bool quotesNames, IEnumerable<DatabaseDialect> installed)
    {
        var description = installed.FirstOrDefault(
            dialect => dialect.Schemes.Contains(scheme, StringComparer.OrdinalIgnoreCase));
        return description is null ? null : new InstalledDialect(description) { QuotesNames = quotesNames };
    }

    private static IEnumerable<string> ListSchemes(IEnumerable<DatabaseDialect> installed) =>
        ["mysql", "mariadb", "postgresql", "sqlserver", "sqlite", .. installed.SelectMany(dialect => dialect.Schemes)];

    private static string GetInstallAdvice(string scheme)
    {
        if (Packages.TryGetValue(scheme, out var package))
        {
            return $"This database is a package of its own: milena connect install {package}";
        }

        return "Packages bring other databases: milena connect search --type database";
    }

    /// <summary>Guesses the database from keywords that are typical of its driver's connection strings.</summary>
    private static string GuessScheme(string text)
    {
        var names = text.Split(';')
            .Select(pair => pair.Split('=')[0].Trim().Replace(" ", "").ToLowerInvariant())
            .ToHashSet();
        if (names.Contains("host") || names.Contains("searchpath"))
        {
            return "postgresql";
        }

        if (names.Overlaps(
            ["initialcatalog", "trustservercertificate", "integratedsecurity", "encrypt", "trusted_connection"]))
        {
            return "sqlserver";
        }

        if (names.Contains("server") && names.Overlaps(["port", "uid", "user", "sslmode"]))
        {
            return "mysql";
        }

        if (!names.Overlaps(["datasource", "filename"]) || names.Overlaps(["userid", "database", "server"]))
        {
            throw new ConfigException(
                $"The setting {Database.Url} is no JDBC URL such as jdbc:mysql://host:3306/shop. "
                + $"For a connection string of .NET, {Database.DialectName} says which database it is for, such as PostgreSqlDatabaseDialect.");
        }

        return "sqlite";
    }
}
