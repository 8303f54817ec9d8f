using Microsoft.Data.SqlClient;

namespace Milena.Connectors.SqlServer;

/// <summary>The settings of one task, which reads one database.</summary>
internal sealed class SqlServerSettings : ChangeSettings
{
    public SqlServerSettings(ConfigValues config)
        : base(config, SqlServerConfig.SchemaInclude, SqlServerConfig.SchemaExclude)
    {
        NamedDatabase = config.GetList(SqlServerConfig.Databases)[0];
        Isolation = config.GetString(SqlServerConfig.Isolation).ToUpperInvariant().Replace('_', ' ');
        PollInterval = config.GetMs(SqlServerConfig.PollIntervalMs);
        UnavailablePlaceholder = config.GetString(SqlServerConfig.UnavailablePlaceholder);
        var isReadOnly = HasDriverSetting(SqlServerConfig.Intent, "ReadOnly");
        Connection = new SqlConnectionStringBuilder
        {
            DataSource = BuildDataSource(config),
            InitialCatalog = NamedDatabase,
            UserID = config.GetString(ChangeConfig.User),
            Password = config.Find(ChangeConfig.Secret) ?? "",
            Encrypt = SqlConnectionEncryptOption.Parse(
                SqlServerConfig.FindForDriver(config, SqlServerConfig.Encrypt) ?? "true"),
            TrustServerCertificate = HasDriverSetting(SqlServerConfig.TrustServerCertificate, "true"),
            HostNameInCertificate = SqlServerConfig.FindForDriver(config, SqlServerConfig.CertificateHost) ?? "",
            ApplicationIntent = isReadOnly ? ApplicationIntent.ReadOnly : ApplicationIntent.ReadWrite,
            MultiSubnetFailover = HasDriverSetting(SqlServerConfig.MultiSubnetFailover, "true"),
            ApplicationName = "Milena",
            Pooling = false,
            CommandTimeout = 0,
            // Vectors of half precision then arrive as text.
            VectorTypeSupport = SqlVectorTypeSupport.V1,
            // The driver must not connect again by itself: after a failover, the position has to be checked first.
            ConnectRetryCount = 0,
        };

        bool HasDriverSetting(string name, string value) =>
            value.Equals(SqlServerConfig.FindForDriver(config, name), StringComparison.OrdinalIgnoreCase);
    }

    public SqlConnectionStringBuilder Connection { get; }

    /// <summary>The snapshot's isolation level in SQL syntax, such as READ COMMITTED.</summary>
    public string Isolation { get; }

    public TimeSpan PollInterval { get; }

    public string UnavailablePlaceholder { get; }

    private static string BuildDataSource(ConfigValues config)
    {
        // Omit the default port for a named instance, because the driver ignores the instance name if a port is given.
        var host = config.GetString(ChangeConfig.Host);
        var hasPort = config.Settings.ContainsKey(ChangeConfig.Port);
        if (config.Find(SqlServerConfig.Instance) is { Length: > 0 } instance && !hasPort)
        {
            return $"tcp:{host}\\{instance}";
        }

        return $"tcp:{host},{config.GetInt(ChangeConfig.Port)}";
    }
}
