using System.Data.Common;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Jdbc;

/// <summary>Finds the worker's files that a driver would open, in the connection string that it gets.</summary>
/// <remarks>
/// It also knows the drivers of this repository's packages, because a node may keep an earlier version of a package.
/// </remarks>
internal static partial class DatabaseFiles
{
    private const string DuckDb = "DuckDB";
    private const string DuckDbLock = "lock_configuration";

    private static readonly string[] SqlKeys = [SourceConfig.Query, SourceConfig.MaskedQuery, SourceConfig.Suffix];

    private static readonly HashSet<string> PathKeys =
    [
        "rootcertificate", "sslcertificate", "sslkey", "passfile", "sslca", "sslcert", "cacertificatefile",
        "certificatefile",
        "serverrsapublickeyfile", "servercertificate", "tnsadmin", "walletlocation", "tokenlocation", "tempdirectory",
    ];

    /// <summary>DuckDB has many settings that reach files, and gets more with each version.</summary>
    private static readonly HashSet<string> HarmlessInDuckDb =
    [
        "accessmode", "threads", "workerthreads", "memorylimit", "maxmemory", "maxtempdirectorysize",
        "checkpointthreshold", "walautocheckpoint",
        "defaultorder", "defaultnullorder", "preserveinsertionorder",
    ];

    /// <returns>Empty for an invalid URL, with which nothing connects.</returns>
    public static IEnumerable<ConfigFile> Find(ConfigValues config, IEnumerable<DatabaseDialect> installed)
    {
        Database database;
        try
        {
            database = Database.From(config, installed);
        }
        catch (ConfigException)
        {
            // The connector's own check, or its start, reports this.
            return [];
        }

        if (FindUnconfinedSqlSettings(database.Dialect, config) is { Count: > 0 } names)
        {
            // The URL counts too, or SQL that was stored for a server could be turned to an embedded database.
            return names.Append(Database.Url).Select(name => new ConfigFile(name, Path: null));
        }

        var connection = new DbConnectionStringBuilder();
        try
        {
            connection.ConnectionString = database.ConnectionString;
        }
        catch (ArgumentException)
        {
            // An installed driver may have its own syntax, as ODBC has. Such a string may name any file.
            return [new ConfigFile(Database.Url, Path: null)];
        }

        return connection.Keys.Cast<string>()
            .SelectMany(key => FindPaths(database.Dialect, NormalizeKey(key), $"{connection[key]}"))
            .Select(path => new ConfigFile(Database.Url, path));
    }

    /// <summary>Keeps SQL from changing DuckDB's settings, some of which name files to write.</summary>
    public static void LockSettings(Dialect dialect, DbConnectionStringBuilder connection)
    {
        if (dialect.Name == DuckDb && !connection.ContainsKey(DuckDbLock))
        {
            connection[DuckDbLock] = "true";
        }
    }

    /// <summary>The settings whose SQL may reach any file. SQL that is not found here runs confined.</summary>
    public static IReadOnlyList<string> FindUnconfinedSqlSettings(Dialect dialect, ConfigValues config)
    {
        var sqlSettings = SqlKeys.Where(name => !string.IsNullOrWhiteSpace(config.Settings.GetValueOrDefault(name)));
        return dialect.Name switch
        {
            // Some functions of DuckDB take a path despite its locks, and then abort the process.
            DuckDb => dialect.QuotesNames ? [.. sqlSettings] : [.. sqlSettings, Database.Quoting],
            "SQLite" => [.. sqlSettings.Where(name => FileStatement().IsMatch(config.Settings[name]!))],
            _ => [],
        };
    }

    /// <summary>The first statement is always the connector's SELECT.</summary>
    [GeneratedRegex(@"\A[^;]*;.*\b(attach|vacuum|pragma)\b", RegexOptions.IgnoreCase | RegexOptions.Singleline)]
    private static partial Regex FileStatement();

    private static string NormalizeKey(string key) => string.Concat(key.Where(char.IsLetter)).ToLowerInvariant();

    /// <returns>Null stands for any file.</returns>
    private static string?[] FindPaths(Dialect dialect, string key, string value) => (dialect.Name, key) switch
    {
        _ when PathKeys.Contains(key) => value.Length == 0 ? [] : [value],
        ("SQLite", "datasource") when value is "" or ":memory:" => [],
        // The driver decodes a URI, and expands |DataDirectory|.
        ("SQLite", "datasource")
            when value.StartsWith("file:", StringComparison.OrdinalIgnoreCase) || value.StartsWith('|') => [null],
        ("SQLite" or DuckDb, "datasource") => [value],
        (DuckDb, "enableexternalaccess" or "autoinstallknownextensions")
            when value.Equals("false", StringComparison.OrdinalIgnoreCase) => [],
        (DuckDb, "lockconfiguration") when value.Equals("true", StringComparison.OrdinalIgnoreCase) => [],
        (DuckDb, _) when !HarmlessInDuckDb.Contains(key) => [null],
        ("Firebird", "servertype") when value.ToLowerInvariant() is not ("0" or "default") => [null],
        ("Oracle", "datasource") when value.Contains("wallet_", StringComparison.OrdinalIgnoreCase)
            || value.Contains("token_location", StringComparison.OrdinalIgnoreCase) => [null],
        _ => [],
    };
}
