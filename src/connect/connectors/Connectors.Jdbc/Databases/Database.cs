using System.Data.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>The database of one connector: its connection string and its SQL dialect.</summary>
/// <param name="Where">Names the database in messages. Never contains a password.</param>
/// <param name="Ignored">The properties of the JDBC URL that the .NET driver is not given.</param>
internal sealed record Database(Dialect Dialect, string ConnectionString, string Where, IReadOnlyList<string> Ignored)
{
    public const string Url = "connection.url";
    public const string User = "connection.user";
    public const string Secret = "connection.password";
    public const string DialectName = "dialect.name";
    public const string Quoting = "quote.sql.identifiers";
    public const string Zone = "db.timezone";

    /// <summary>The SQL statement that a sink runs on each new connection; null for none.</summary>
    public string? BeforeWriting { get; private init; }

    /// <summary>
    /// Whether SQL is blocked from accessing files other than the database. False if the configured SQL may need other
    /// files; the worker then decides whether the connector may run.
    /// </summary>
    private bool RestrictsFileAccess { get; init; }

    /// <exception cref="ConfigException">The URL is invalid, or its database is not supported.</exception>
    /// <param name="installed">The dialects that installed packages provide, or null if there are none.</param>
    public static Database From(ConfigValues config, IEnumerable<DatabaseDialect>? installed = null)
    {
        var text = config.GetString(Url);
        var quotes = !string.Equals(config.Find(Quoting), "never", StringComparison.OrdinalIgnoreCase);
        var ignored = new List<string>();
        var url = JdbcUrl.IsJdbcUrl(text) ? JdbcUrl.Parse(text) : null;
        var dialect = url switch
        {
            null => Dialects.GetForConnectionString(text, config.Find(DialectName), quotes, installed ?? []),
            _ => Dialects.GetByScheme(url.Scheme, quotes, installed ?? []),
        };
        try
        {
            var builder = url is null ? dialect.BuildConnection(text) : dialect.BuildConnection(url, ignored);
            var urlProperties = dialect is InstalledDialect ? url?.Properties : null;
            var user = config.Find(User) ?? urlProperties?.GetValueOrDefault("user");
            var password = config.Find(Secret) ?? urlProperties?.GetValueOrDefault("password");
            dialect.Complete(builder, user, password);
            var isConfined = DatabaseFiles.FindUnconfinedSqlSettings(dialect, config).Count == 0;
            if (isConfined)
            {
                DatabaseFiles.LockSettings(dialect, builder);
            }

            return new Database(dialect, builder.ConnectionString, dialect.Describe(builder), ignored)
            {
                BeforeWriting = dialect.BeforeWriting(url),
                RestrictsFileAccess = isConfined,
            };
        }
        catch (Exception e)
            when (e is ArgumentException or FormatException or KeyNotFoundException or InvalidOperationException)
        {
            var problem = url is null ? "neither a JDBC URL nor a connection string" : "no URL";
            throw new ConfigException($"The setting {Url} is {problem} for {dialect.Name}: {e.Message}");
        }
    }

    public void ReportIgnored(IPluginContext context)
    {
        var names = string.Join(", ", Ignored);
        var notice = Ignored.Count == 0 ? null : $"These properties of the URL have no meaning here: {names}.";
        context.ReportStatus(Url, notice);
    }

    /// <summary>Omits the connection string, because it may contain a password.</summary>
    public override string ToString() => Where;

    /// <exception cref="ConnectException">The driver is not supported on this machine.</exception>
    public async Task<DbConnection> OpenAsync(CancellationToken cancellation)
    {
        var connection = Dialect.Factory.CreateConnection()!;
        try
        {
            if (Dialect.LocksOthersOut)
            {
                await EmbeddedDatabaseLock.OpenConnectionAsync(this, connection, cancellation);
            }
            else
            {
                await Dialect.OpenAsync(connection, ConnectionString, cancellation);
            }

            if (RestrictsFileAccess && Dialect is SqliteDialect)
            {
                SqliteDialect.DenyOtherFiles(connection);
            }

            return connection;
        }
        catch (Exception e)
        {
            await connection.DisposeAsync();
            if (e is NotSupportedException)
            {
                throw new ConnectException($"{Where} cannot be reached: {e.Message} {Dialect.Needs}".Trim(), e);
            }

            throw;
        }
    }
}
