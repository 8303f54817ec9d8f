using System.Text.RegularExpressions;
using Milena.Host.Configuration;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host.Ldap;

/// <summary>One server of a directory.</summary>
/// <param name="Root">The entry that the address names, below which all searches begin; may be empty.</param>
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

/// <summary>How a node reaches its directory, and what it reads there, by Confluent's names.</summary>
/// <param name="User">The distinguished name under which the node searches; empty for none.</param>
/// <param name="Groups">Null where the groups stand in the entries of users.</param>
internal sealed record LdapSettings(IReadOnlyList<LdapServer> Servers, string User, string Password, LdapSearch Users, LdapSearch? Groups)
{
    public const string Url = "ldap.java.naming.provider.url";

    private static readonly string[] TlsSettings =
    [
        "ldap.ssl.truststore.location", "ldap.ssl.truststore.password", "ldap.ssl.truststore.type", "ldap.ssl.truststore.certificates",
        "ldap.ssl.endpoint.identification.algorithm",
    ];

    /// <summary>False where the directory only judges passwords.</summary>
    public bool ReadsGroups { get; init; }

    /// <summary>0 for searches without pages.</summary>
    public int PageSize { get; init; }

    public TimeSpan ConnectTimeout { get; init; }

    public TimeSpan ReadTimeout { get; init; }

    public TimeSpan RefreshInterval { get; init; }

    /// <summary>For how long the groups of the last reading count while further readings fail.</summary>
    public TimeSpan RetryTimeout { get; init; }

    /// <returns>Null where no directory is named.</returns>
    /// <exception cref="StartupException">A setting cannot be used.</exception>
    public static LdapSettings? Read(StaticSettings settings, TimeProvider time)
    {
        if (settings.GetString(Url).Split(' ', StringSplitOptions.RemoveEmptyEntries) is not [_, ..] addresses)
        {
            return null;
        }

        var isAnonymous = settings.GetString("ldap.java.naming.security.authentication").Equals("none", StringComparison.OrdinalIgnoreCase);
        var (user, password) = isAnonymous
            ? ("", "")
            : (settings.GetString("ldap.java.naming.security.principal"), settings.Find("ldap.java.naming.security.credentials") ?? "");
        if (user.Length > 0 && password.Length == 0)
        {
            // A directory would take the node for an anonymous client, and might show it fewer groups.
            throw new StartupException("ldap.java.naming.security.principal needs a password in ldap.java.naming.security.credentials.");
        }

        var users = new LdapSearch(
            settings.GetString("ldap.user.search.base"),
            settings.GetInt("ldap.user.search.scope"),
            FilterOf("ldap.user.object.class", "ldap.user.search.filter"),
            new LdapAttribute(settings.GetString("ldap.user.name.attribute"), null),
            AttributeOf("ldap.user.memberof.attribute", "ldap.user.memberof.attribute.pattern"));
        var groups = settings.GetString("ldap.search.mode").Equals("USERS", StringComparison.OrdinalIgnoreCase) ? null : new LdapSearch(
            settings.GetString("ldap.group.search.base"),
            settings.GetInt("ldap.group.search.scope"),
            FilterOf("ldap.group.object.class", "ldap.group.search.filter"),
            AttributeOf("ldap.group.name.attribute", "ldap.group.name.attribute.pattern"),
            AttributeOf("ldap.group.member.attribute", "ldap.group.member.attribute.pattern"));
        return new LdapSettings([.. addresses.Select(address => ServerOf(address, settings, time))], user, password, users, groups)
        {
            ReadsGroups = settings.GetBool("ldap.group.authorization.enable") && settings.GetString("authorizer.class.name").Trim().Length > 0,
            PageSize = settings.GetInt("ldap.search.page.size"),
            ConnectTimeout = settings.GetMs("ldap.com.sun.jndi.ldap.connect.timeout"),
            ReadTimeout = settings.GetMs("ldap.com.sun.jndi.ldap.read.timeout"),
            RefreshInterval = settings.GetMs("ldap.refresh.interval.ms"),
            RetryTimeout = settings.GetMs("ldap.retry.timeout.ms"),
        };

        string FilterOf(string type, string filter) => $"(objectClass={settings.GetString(type)})" + settings.GetString(filter) switch
        {
            var text and ("" or ['(', ..]) => text,
            var bare => $"({bare})",
        };

        LdapAttribute AttributeOf(string name, string pattern) => new(settings.GetString(name), PatternOf(pattern, settings.GetString(pattern)));
    }

    /// <summary>Without secrets.</summary>
    public override string ToString() => string.Join(", ", Servers);

    private static LdapServer ServerOf(string address, StaticSettings settings, TimeProvider time)
    {
        if (!Uri.TryCreate(address, UriKind.Absolute, out var uri) || uri is not { Scheme: "ldap" or "ldaps", Host.Length: > 0 })
        {
            throw new StartupException($"'{address}' is no value for {Url}: it takes addresses such as ldaps://HOST:636, with spaces in between.");
        }

        try
        {
            var tls = uri.Scheme == "ldaps" || settings.Find("ldap.java.naming.security.protocol") is not null
                ? new CertificateStores(TlsOptions.From(name => TlsSettings.Contains($"ldap.{name}") ? settings.Find($"ldap.{name}") : null), time)
                : null;
            return new LdapServer(uri.IdnHost, uri.Port < 0 ? 636 : uri.Port, Uri.UnescapeDataString(uri.AbsolutePath.TrimStart('/')), tls);
        }
        catch (FormatException e)
        {
            throw new StartupException($"The settings that begin with ldap.ssl cannot be used: {e.Message}");
        }
    }

    private static Regex? PatternOf(string name, string text)
    {
        try
        {
            // Directories differ in whether they write cn= or CN=.
            var pattern = text.Length == 0
                ? null
                : new Regex($@"\A(?:{text})\z", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant, TimeSpan.FromSeconds(5));
            if (pattern?.GetGroupNumbers() is [_])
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
