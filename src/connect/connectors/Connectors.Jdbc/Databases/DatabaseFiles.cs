using System.Data.Common;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Finds the files on the worker that a database driver would open, by inspecting its connection string.
/// </summary>
/// <remarks>
/// The rules for Milena's optional driver packages are also kept here, because a node may still run an older version of
/// such a package.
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

    /// <summary>An allowlist, because many DuckDB settings access files and each version adds more.</summary>
    private static readonly HashSet<string> SafeDuckDbSettings =
    [
        "accessmode", "threads", "workerthreads", "memorylimit", "maxmemory", "maxtempdirectorysize",
        "checkpointthreshold", "walautocheckpoint",
        "defaultorder", "defaultnullorder", "preserveinsertionorder",
    ];

    /// <returns>The files. Empty if the URL is invalid, because no connection can be opened then.</returns>
    public static IEnumerable<ConfigFile> Find(ConfigValues config, IEnumerable<DatabaseDialect> installed)
    {
        Database database;
        try
        {
            database = Database.From(config, installed);
        }
        catch (ConfigException)
        {
            // The connector reports the invalid URL when it is validated or started.
            return [];
        }

        if (FindUnconfinedSqlSettings(database.Dialect, config) is { Count: > 0 } names)
        {
            // Include the URL setting. Otherwise, changing only the URL could make SQL that was accepted for a database
            // server run on an embedded database.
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

    /// <summary>
    /// Finds the settings whose SQL may access any file. All other SQL runs with file access restricted.
    /// </summary>
    public static IReadOnlyList<string> FindUnconfinedSqlSettings(Dialect dialect, ConfigValues config)
    {
        var sqlSettings = SqlKeys.Where(name => !string.IsNullOrWhiteSpace(config.Settings.GetValueOrDefault(name)));
        return dialect.Name switch
        {
            // Some DuckDB functions accept a path even when file access is locked, and then abort the process.
            DuckDb => dialect.QuotesNames ? [.. sqlSettings] : [.. sqlSettings, Database.Quoting],
            "SQLite" => [.. sqlSettings.Where(name => FileStatement().IsMatch(config.Settings[name]!))],
            _ => [],
        };
    }

    /// <summary>
    /// Matches SQLite statements that can access files. The first statement is skipped, because it is always the
    /// connector's SELECT.
    /// </summary>
    [GeneratedRegex(@"\A[^;]*;.*\b(attach|vacuum|pragma)\b", RegexOptions.IgnoreCase | RegexOptions.Singleline)]
    private static partial Regex FileStatement();

    private static string NormalizeKey(string key) => string.Concat(key.Where(char.IsLetter)).ToLowerInvariant();

    /// <returns>
    /// The paths that one connection setting refers to. A null entry means that any file may be accessed.
    /// </returns>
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
        (DuckDb, _) when !SafeDuckDbSettings.Contains(key) => [null],
        ("Firebird", "servertype") when value.ToLowerInvariant() is not ("0" or "default") => [null],
        ("Oracle", "datasource") when value.Contains("wallet_", StringComparison.OrdinalIgnoreCase)
            || value.Contains("token_location", StringComparison.OrdinalIgnoreCase) => [null],
        _ => [],
    };
}
