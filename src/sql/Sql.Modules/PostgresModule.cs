using System.Net;
using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Sql.Modules;

/// <summary>
/// Serves SQL over the PostgreSQL wire protocol, as part of the role <c>sql</c>. Requires <see cref="SqlModule"/>.
/// </summary>
public sealed class PostgresModule : NodeModule
{
    private const string PlainPasswords = "milena.postgres.plain-passwords";

    public static ServicePort Port { get; } = new(
        "postgres", "PostgreSQL", 5432, "SQL is served to PostgreSQL's clients")
    {
        Role = SqlModule.Port.Role,
        Noun = "PostgreSQL listener",
        IsHttp = false,
        ChooseAddress = ChooseAddress,
        DefaultCondition = ", if SQL has its default",
    };

    public override IReadOnlyList<ServicePort> Ports => [Port];

    public override IReadOnlyList<string> Keys => [PlainPasswords];

    public override object ReadSettings(GivenSettings given) =>
        new PostgresSettings(given.Own.Flag(PlainPasswords, false));

    public override void AddTo(NodeContext node) =>
        node.Add(new PostgresService(node, node.Configuration.SettingsOf<PostgresSettings>(), node.Get<SqlService>()));

    private static ServiceAddress? ChooseAddress(GivenSettings given)
    {
        var sqlAddress = given.AddressOf(SqlModule.Port)?.Address;
        if (!given.Own.TryGetValue(Port.Setting, out var text))
        {
            if (sqlAddress is null || !CanListenByDefault(sqlAddress, given))
            {
                return null;
            }

            return new ServiceAddress(sqlAddress with { Port = Port.DefaultPort }, IsDefault: true);
        }

        if (ServiceAddress.Parse(text, Port.Setting) is not { } address)
        {
            return null;
        }

        if (sqlAddress is null)
        {
            throw new StartupException(
                $"{Port.Setting} needs SQL, which {SqlModule.Port.Setting} switches off. Give that an address too.");
        }

        return new ServiceAddress(address, IsDefault: false);
    }

    /// <summary>
    /// Whether to listen without a configured address. The listener then binds to the same host as the SQL server, so
    /// it is not exposed more widely.
    /// </summary>
    /// <remarks>
    /// There is no default listener if SQL uses a custom port, as with several nodes on one machine, or if other
    /// machines reach SQL without authentication: a proxy or firewall that guards that port would not guard this one.
    /// </remarks>
    private static bool CanListenByDefault(HostPort sql, GivenSettings given)
    {
        var isLocal = sql.Host == "localhost" || (IPAddress.TryParse(sql.Host, out var ip) && IPAddress.IsLoopback(ip));
        if (sql.Port != SqlModule.Port.DefaultPort)
        {
            return false;
        }

        return isLocal || HttpSettings.Read(given.Own).Authentication.Count > 0;
    }
}

/// <param name="PlainPasswords">
/// Whether clients must send cleartext passwords even if SCRAM-SHA-256 is available.
/// </param>
internal sealed record PostgresSettings(bool PlainPasswords);
