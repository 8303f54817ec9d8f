using System.Text.RegularExpressions;
using Milena.Host.Configuration;
using Milena.Platform;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host.Ldap;

/// <summary>One server of a directory.</summary>
/// <param name="Root">The root DN from the server's URL, appended to every search base; may be empty.</param>
/// <param name="Tls">Null for a connection in clear text.</param>
internal sealed record LdapServer(string Host, int Port, string Root, CertificateStores? Tls)
{
    public override string ToString() => $"{Host}:{Port}";
}

/// <summary>A search for users or groups.</summary>
/// <param name="Scope">0 for the base itself, 1 for the entries right below it, 2 for all below it.</param>
/// <param name="Name">The attribute with the name of an entry.</param>
/// <param name="Links">The attribute with a group's members, or with a user's groups.</param>
internal sealed record LdapSearch(string Base, int Scope, string Filter, LdapAttribute Name, LdapAttribute Links);

/// <summary>The LDAP connection and search settings. Their names are the same as Confluent's.</summary>
/// <param name="User">The distinguished name that the node binds as; empty for anonymous access.</param>
/// <param name="Groups">The group search; null if memberships are read from the user entries.</param>
internal sealed record LdapSettings(
    IReadOnlyList<LdapServer> Servers, string User, string Password, LdapSearch Users, LdapSearch? Groups)
{
    public const string Url = "ldap.java.naming.provider.url";

    private const int DefaultLdapsPort = 636;

    private static readonly string[] TlsSettings =
    [
        "ldap.ssl.truststore.location",
        "ldap.ssl.truststore.password",
        "ldap.ssl.truststore.type",
        "ldap.ssl.truststore.certificates",
        "ldap.ssl.endpoint.identification.algorithm",
    ];

    /// <summary>False where the directory only verifies passwords.</summary>
    public bool ReadsGroups { get; init; }

    /// <summary>The number of entries per search page; 0 disables paging.</summary>
    public int PageSize { get; init; }

    public TimeSpan ConnectTimeout { get; init; }

    public TimeSpan ReadTimeout { get; init; }

    public TimeSpan RefreshInterval { get; init; }

    /// <summary>How long the cached groups grant permissions while refreshes keep failing.</summary>
    public TimeSpan RetryTimeout { get; init; }

    /// <returns>Null if no LDAP server is configured.</returns>
    /// <exception cref="StartupException">A setting cannot be used.</exception>
    public static LdapSettings? Read(StaticSettings settings, TimeProvider time)
    {
        var addresses = settings.GetString(Url).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (addresses.Length == 0)
        {
            return null;
        }

        var (user, password) = ReadCredentials(settings);
        var users = ReadUserSearch(settings);
        var groups = ReadGroupSearch(settings);
        return new LdapSettings(
            [.. addresses.Select(address => ParseServer(address, settings, time))], user, password, users, groups)
        {
            ReadsGroups = settings.GetBool("ldap.group.authorization.enable")
                && settings.GetString("authorizer.class.name").Trim().Length > 0,
            PageSize = settings.GetInt("ldap.search.page.size"),
            ConnectTimeout = settings.GetMs("ldap.com.sun.jndi.ldap.connect.timeout"),
            ReadTimeout = settings.GetMs("ldap.com.sun.jndi.ldap.read.timeout"),
            RefreshInterval = settings.GetMs("ldap.refresh.interval.ms"),
            RetryTimeout = settings.GetMs("ldap.retry.timeout.ms"),
        };
    }

    /// <summary>Lists only the servers, so that the password is never printed.</summary>
    public override string ToString() => string.Join(", ", Servers);

    private static (string User, string Password) ReadCredentials(StaticSettings settings)
    {
        var authentication = settings.GetString("ldap.java.naming.security.authentication");
        if (authentication.Equals("none", StringComparison.OrdinalIgnoreCase))
        {
            return ("", "");
        }

        var user = settings.GetString("ldap.java.naming.security.principal");
        var password = settings.Find("ldap.java.naming.security.credentials") ?? "";
        if (user.Length > 0 && password.Length == 0)
        {
            // The server would treat an empty password as an anonymous login, and might return fewer groups.
            throw new StartupException(
                "ldap.java.naming.security.principal needs a password in ldap.java.naming.security.credentials.");
        }

        return (user, password);
    }

    private static LdapSearch ReadUserSearch(StaticSettings settings) => new(
        settings.GetString("ldap.user.search.base"),
        settings.GetInt("ldap.user.search.scope"),
        ReadFilter(settings, "ldap.user.object.class", "ldap.user.search.filter"),
        new LdapAttribute(settings.GetString("ldap.user.name.attribute"), Pattern: null),
        ReadAttribute(settings, "ldap.user.memberof.attribute", "ldap.user.memberof.attribute.pattern"));

    private static LdapSearch? ReadGroupSearch(StaticSettings settings)
    {
        if (settings.GetString("ldap.search.mode").Equals("USERS", StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        return new LdapSearch(
            settings.GetString("ldap.group.search.base"),
            settings.GetInt("ldap.group.search.scope"),
            ReadFilter(settings, "ldap.group.object.class", "ldap.group.search.filter"),
            ReadAttribute(settings, "ldap.group.name.attribute", "ldap.group.name.attribute.pattern"),
            ReadAttribute(settings, "ldap.group.member.attribute", "ldap.group.member.attribute.pattern"));
    }

    private static string ReadFilter(StaticSettings settings, string classSetting, string filterSetting)
    {
        var objectClass = settings.GetString(classSetting);
        var filter = settings.GetString(filterSetting);
        if (filter.Length > 0 && !filter.StartsWith('('))
        {
            filter = $"({filter})";
        }

        return $"(objectClass={objectClass}){filter}";
    }

    private static LdapAttribute ReadAttribute(StaticSettings settings, string nameSetting, string patternSetting) =>
        new(settings.GetString(nameSetting), ParsePattern(patternSetting, settings.GetString(patternSetting)));

    private static LdapServer ParseServer(string address, StaticSettings settings, TimeProvider time)
    {
        if (!Uri.TryCreate(address, UriKind.Absolute, out var uri)
            || uri is not { Scheme: "ldap" or "ldaps", Host.Length: > 0 })
        {
            throw new StartupException(
                $"'{Redactor.HideUserInfo(address)}' is no value for {Url}: it takes addresses such as ldaps://HOST:636, with spaces in between.");
        }

        try
        {
            CertificateStores? tls = null;
            if (uri.Scheme == "ldaps" || settings.Find("ldap.java.naming.security.protocol") is not null)
            {
                tls = new CertificateStores(TlsOptions.From(name => FindTlsSetting(settings, $"ldap.{name}")), time);
            }

            var port = uri.Port < 0 ? DefaultLdapsPort : uri.Port;
            var root = Uri.UnescapeDataString(uri.AbsolutePath.TrimStart('/'));
            return new LdapServer(uri.IdnHost, port, root, tls);
        }
        catch (FormatException e)
        {
            throw new StartupException($"The settings that begin with ldap.ssl cannot be used: {e.Message}");
        }
    }

    private static string? FindTlsSetting(StaticSettings settings, string name) =>
        TlsSettings.Contains(name) ? settings.Find(name) : null;

    private static Regex? ParsePattern(string name, string text)
    {
        if (text.Length == 0)
        {
            return null;
        }

        try
        {
            // Directories differ in whether they write cn= or CN=.
            var pattern = new Regex(
                $@"\A(?:{text})\z", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant, TimeSpan.FromSeconds(5));
            var hasCaptureGroup = pattern.GetGroupNumbers().Length > 1;
            if (!hasCaptureGroup)
            {
                throw new StartupException($"{name} needs brackets around the name, as in uid=([^,]+),ou=users,.*");
            }

            return pattern;
        }
        catch (ArgumentException e)
        {
            throw new StartupException($"{name} is no regular expression: {e.Message}");
        }
    }
}
