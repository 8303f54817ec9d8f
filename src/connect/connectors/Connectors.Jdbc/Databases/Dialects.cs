using Milena.Connect.Api;

namespace Milena.Connectors.Jdbc;

/// <summary>Finds the dialect for a JDBC URL or a connection string.</summary>
internal static class Dialects
{
    public static Dialect OfScheme(string scheme, bool quotesNames) => scheme switch
    {
        "mysql" or "mariadb" => new MySqlDialect { QuotesNames = quotesNames },
        "postgresql" => new PostgreSqlDialect { QuotesNames = quotesNames },
        "sqlserver" => new SqlServerDialect { QuotesNames = quotesNames },
        "sqlite" => new SqliteDialect { QuotesNames = quotesNames },
        _ => throw new ConfigException($"The database '{scheme}' is not known."),
    };

    /// <param name="name">The value of <c>dialect.name</c>, named as in Confluent's connector. If null or empty, the dialect is guessed.</param>
    public static Dialect OfConnectionString(string text, string? name, bool quotesNames)
    {
        var scheme = (name ?? "").Trim().ToLowerInvariant() switch
        {
            "" => Guess(text),
            "mysqldatabasedialect" => "mysql",
            "postgresqldatabasedialect" => "postgresql",
            "sqlserverdatabasedialect" => "sqlserver",
            "sqlitedatabasedialect" => "sqlite",
            _ => throw new ConfigException(
                Database.DialectName, name,
                "It may be MySqlDatabaseDialect, PostgreSqlDatabaseDialect, SqlServerDatabaseDialect or SqliteDatabaseDialect"),
        };
        return OfScheme(scheme, quotesNames);
    }

    /// <summary>Guesses the database from keywords that are typical of its driver's connection strings.</summary>
    private static string Guess(string text)
    {
        var names = text.Split(';').Select(pair => pair.Split('=')[0].Trim().Replace(" ", "").ToLowerInvariant()).ToHashSet();
        if (names.Contains("host") || names.Contains("searchpath"))
        {
            return "postgresql";
        }

        if (names.Overlaps(["initialcatalog", "trustservercertificate", "integratedsecurity", "encrypt", "trusted_connection"]))
        {
            return "sqlserver";
        }

        if (names.Contains("server") && names.Overlaps(["port", "uid", "user", "sslmode"]))
        {
            return "mysql";
        }

        return names.Overlaps(["datasource", "filename"]) && !names.Overlaps(["userid", "database", "server"])
            ? "sqlite"
            : throw new ConfigException(
                $"The setting {Database.Url} is no JDBC URL such as jdbc:mysql://host:3306/shop. "
                + $"For a connection string of .NET, {Database.DialectName} says which database it is for, such as PostgreSqlDatabaseDialect.");
    }
}
