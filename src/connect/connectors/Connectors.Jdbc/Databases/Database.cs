using System.Data.Common;
using Milena.Connect.Api;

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

    /// <exception cref="ConfigException">The URL is invalid, or its database is not supported.</exception>
    public static Database From(ConfigValues config)
    {
        var text = config.GetString(Url);
        var quotes = !string.Equals(config.Find(Quoting), "never", StringComparison.OrdinalIgnoreCase);
        var ignored = new List<string>();
        Dialect dialect;
        DbConnectionStringBuilder builder;
        var url = JdbcUrl.IsOne(text) ? JdbcUrl.Parse(text) : null;
        if (url is not null)
        {
            dialect = Dialects.OfScheme(url.Scheme, quotes);
            builder = dialect.BuildConnection(url, ignored);
        }
        else
        {
            dialect = Dialects.OfConnectionString(text, config.Find(DialectName), quotes);
            try
            {
                builder = dialect.BuildConnection(text);
            }
            catch (Exception e) when (e is ArgumentException or FormatException or KeyNotFoundException)
            {
                throw new ConfigException($"The setting {Url} is neither a JDBC URL nor a connection string for {dialect.Name}: {e.Message}");
            }
        }

        dialect.Complete(builder, config.Find(User), config.Find(Secret));
        return new Database(dialect, builder.ConnectionString, dialect.Describe(builder), ignored) { BeforeWriting = dialect.BeforeWriting(url) };
    }

    /// <summary>Omits the connection string, because it may contain a password.</summary>
    public override string ToString() => Where;

    /// <exception cref="ConnectException">The driver is not supported on this machine.</exception>
    public async Task<DbConnection> OpenAsync(CancellationToken cancellation)
    {
        var connection = Dialect.Factory.CreateConnection()!;
        try
        {
            await Dialect.OpenAsync(connection, ConnectionString, cancellation);
            return connection;
        }
        catch (Exception e)
        {
            await connection.DisposeAsync();
            throw e is NotSupportedException ? new ConnectException($"{Where} cannot be reached: {e.Message} {Dialect.Needs}".Trim(), e) : e;
        }
    }
}
