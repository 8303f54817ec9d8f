using System.Globalization;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Milena.Settings;

namespace Milena.Cli.Sql.Migrations;

/// <summary>
/// A migration project in the layout of ksql-migrations: a settings file, and a folder with one SQL file per version.
/// </summary>
internal sealed partial class MigrationProject
{
    public const string ConfigFile = "ksql-migrations.properties";

    private const string FilesFolder = "migrations";
    private const int MaxVersion = 999_999;

    private readonly Dictionary<string, string> _settings;

    private MigrationProject(Dictionary<string, string> settings, string folder)
    {
        _settings = settings;
        Folder = folder;
    }

    /// <summary>The folder that contains the migration files.</summary>
    public string Folder { get; }

    private static readonly KnownKeys KnownSettings = new(
    [
        "ksql.server.url",
        "ksql.auth.basic.username",
        "ksql.auth.basic.password",
        .. ClientKeys.Security,
        .. ClientKeys.Registry,
        "ksql.migrations.dir.override",
        "ksql.migrations.stream.name",
        "ksql.migrations.stream.topic.name",
        "ksql.migrations.table.name",
        "ksql.migrations.table.topic.name",
        "ksql.migrations.topic.replicas",
    ]);

    public string Server =>
        FindSetting("ksql.server.url")
        ?? throw new CommandException("The file with the settings has no ksql.server.url");

    /// <summary>The TLS settings, under the same names as in Kafka's clients.</summary>
    /// <exception cref="CommandException">A setting is not understood.</exception>
    public ClientSettings Security => new(_settings);

    public string Stream => FindSetting("ksql.migrations.stream.name") ?? "MIGRATION_EVENTS";

    public string Table => FindSetting("ksql.migrations.table.name") ?? "MIGRATION_SCHEMA_VERSIONS";

    /// <summary>
    /// Null for the default, which is formed from the server's service id and the name of the stream or table.
    /// </summary>
    public string? StreamTopic => FindSetting("ksql.migrations.stream.topic.name");

    /// <inheritdoc cref="StreamTopic"/>
    public string? TableTopic => FindSetting("ksql.migrations.table.topic.name");

    public int Replicas
    {
        get
        {
            if (!int.TryParse(FindSetting("ksql.migrations.topic.replicas") ?? "1", out var replicas) || replicas <= 0)
            {
                throw new CommandException("ksql.migrations.topic.replicas is no number of replicas");
            }

            return replicas;
        }
    }

    /// <exception cref="CommandException">The project already exists, or its files cannot be written.</exception>
    public static void Create(string folder, string server) => TranslateFileErrors(() =>
    {
        Directory.CreateDirectory(Path.Combine(folder, FilesFolder));
        using var file = new StreamWriter(new FileStream(Path.Combine(folder, ConfigFile), FileMode.CreateNew));
        file.WriteLine($"""
            ksql.server.url={server}

            # ksql.auth.basic.username=
            # ksql.auth.basic.password=
            # ssl.truststore.location=
            # ksql.migrations.stream.name=MIGRATION_EVENTS
            # ksql.migrations.table.name=MIGRATION_SCHEMA_VERSIONS
            # ksql.migrations.stream.topic.name=
            # ksql.migrations.table.topic.name=
            # ksql.migrations.topic.replicas=1
            # ksql.migrations.dir.override=
            """);
        return true;
    });

    /// <exception cref="CommandException">The file cannot be read.</exception>
    public static MigrationProject Open(string configFile, Action<string> warn) => TranslateFileErrors(() =>
    {
        var settings = UserFiles.ReadSettings(configFile, warn, KnownSettings);
        var folder = settings.GetValueOrDefault("ksql.migrations.dir.override");
        if (string.IsNullOrEmpty(folder))
        {
            folder = Path.Combine(Path.GetDirectoryName(Path.GetFullPath(configFile))!, FilesFolder);
        }

        return new MigrationProject(settings, folder);
    });

    /// <param name="warn">Called for files whose names do not match the pattern.</param>
    /// <returns>The migrations, the oldest first.</returns>
    /// <exception cref="CommandException">Two files have the same version, or the folder cannot be read.</exception>
    public IReadOnlyList<Migration> ReadMigrations(Action<string>? warn = null) => TranslateFileErrors(() =>
    {
        var migrations = new List<Migration>();
        foreach (var file in Directory.GetFiles(Folder, "*.sql").Order(StringComparer.Ordinal))
        {
            if (FileName().Match(Path.GetFileName(file)) is not { Success: true } name)
            {
                warn?.Invoke($"{file} is left out: the name of a migration is like V000001__what_it_does.sql");
                continue;
            }

            var version = int.Parse(name.Groups[1].Value, CultureInfo.InvariantCulture);
            if (migrations.LastOrDefault()?.Version == version)
            {
                throw new CommandException($"{migrations[^1].File} and {file} have one version");
            }

            migrations.Add(new Migration(version, name.Groups[2].Value.Replace('_', ' '), file));
        }

        return migrations;
    });

    /// <param name="version">Null for the version after the last.</param>
    /// <returns>The new file.</returns>
    public string AddMigration(string description, int? version)
    {
        var next = version ?? GetLastVersion() + 1;
        if (next is < 1 or > MaxVersion || ReadMigrations().Any(migration => migration.Version == next))
        {
            throw new CommandException($"The version {next} is taken, or not between 1 and {MaxVersion}");
        }

        var file = Path.Combine(Folder, $"V{next:D6}__{NotForNames().Replace(description, "_")}.sql");
        return TranslateFileErrors(() =>
        {
            File.Open(file, FileMode.CreateNew).Dispose();
            return file;
        });
    }

    /// <summary>Returns the server URL, with the configured basic authentication credentials embedded in it.</summary>
    public string ServerWithUser()
    {
        if (FindSetting("ksql.auth.basic.username") is not { } user)
        {
            return Server;
        }

        var address =
            new UriBuilder(Server)
            {
                UserName = Uri.EscapeDataString(user),
                Password = Uri.EscapeDataString(FindSetting("ksql.auth.basic.password") ?? ""),
            };
        return address.Uri.AbsoluteUri;
    }

    private int GetLastVersion() => ReadMigrations().LastOrDefault()?.Version ?? 0;

    private string? FindSetting(string setting) =>
        _settings.GetValueOrDefault(setting) is { Length: > 0 } value ? value : null;

    private static T TranslateFileErrors<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or FormatException)
        {
            throw new CommandException(e.Message);
        }
    }

    /// <summary>Matches a name such as V000001__add_orders.sql, and captures the version and the description.</summary>
    [GeneratedRegex(@"^V([0-9]{6})__(.+)\.sql$")]
    private static partial Regex FileName();

    /// <summary>Matches the characters of a description that become underscores in the file name.</summary>
    [GeneratedRegex("[^A-Za-z0-9_-]+")]
    private static partial Regex NotForNames();
}

/// <summary>A file that takes the server from one version to the next.</summary>
internal sealed record Migration(int Version, string Name, string File)
{
    /// <summary>
    /// Computes the hash used to detect that a file was changed after it ran. Uses MD5, as ksqlDB's tool does.
    /// </summary>
#pragma warning disable CA5351 // The hash is not used for security.
    public string Checksum() => Convert.ToHexStringLower(MD5.HashData(System.IO.File.ReadAllBytes(File)));
#pragma warning restore CA5351
}
