using System.DirectoryServices.Protocols;
using System.Net;
using Milena.Host.Configuration;

namespace Milena.Host.Ldap;

/// <summary>A user or group that a search has found.</summary>
/// <param name="Links">The members of a group, or the groups of a user, as the directory has them.</param>
internal sealed record LdapEntry(string DistinguishedName, IReadOnlyList<string> Names, IReadOnlyList<string> Links);

/// <summary>
/// One connection to a directory, under the node's own login. The only class that uses the LDAP library; its calls
/// block.
/// </summary>
internal sealed class LdapSession
{
    private const int InvalidCredentials = 49;

    private readonly LdapConnection _connection;
    private readonly LdapSettings _settings;
    private readonly LdapServer _server;
    private readonly Action _resetTimeout;

    private LdapSession(LdapConnection connection, LdapSettings settings, LdapServer server, Action resetTimeout)
    {
        _connection = connection;
        _settings = settings;
        _server = server;
        _resetTimeout = resetTimeout;
    }

    /// <exception cref="StartupException">The system lacks the native library.</exception>
    public static void RequireLibrary()
    {
        try
        {
            // Creating the object loads the library without connecting, so the port does not matter.
            CreateConnection(port: 1).Dispose();
        }
        catch (Exception e) when (e is DllNotFoundException or TypeInitializationException)
        {
            throw new StartupException(
                $"{LdapSettings.Url} needs OpenLDAP's library libldap, which cannot be loaded. Install the package libldap2 (Debian 13, "
                + "Ubuntu 24.04, Milena's image), libldap-2.5-0 (Debian 12, Ubuntu 22.04) or openldap (Fedora, RHEL).");
        }
    }

    /// <summary>Runs an operation against each configured server in turn, until it succeeds.</summary>
    /// <exception cref="IOException">All servers failed. The message lists the reason for each.</exception>
    public static async Task<T> RunAsync<T>(
        LdapSettings settings, Func<LdapSession, T> work, CancellationToken cancellation)
    {
        var failures = new List<string>();
        foreach (var server in settings.Servers)
        {
            try
            {
                return await LdapRelay.RunAsync(
                    server,
                    settings,
                    (port, resetTimeout) => BindAndRun(port, settings, server, resetTimeout, work),
                    cancellation);
            }
            catch (IOException e)
            {
                failures.Add($"{server}: {e.Message}");
            }
        }

        throw new IOException(string.Join("; ", failures));
    }

    /// <summary>Authenticates as a directory entry. Later searches run with that entry's permissions.</summary>
    /// <returns>False for a wrong password.</returns>
    public bool TryBind(string name, string password)
    {
        try
        {
            _connection.Bind(new NetworkCredential(name, password));
            _resetTimeout();
            return true;
        }
        catch (LdapException e) when (e.ErrorCode == InvalidCredentials)
        {
            return false;
        }
    }

    /// <summary>Returns all entries, or throws: a partial result could lack a group that an ACL denies.</summary>
    /// <param name="name">Limits the search to entries with this name, and leaves their links out.</param>
    public List<LdapEntry> Search(LdapSearch search, string? name = null)
    {
        var request = CreateSearchRequest(search, name);
        var page = new PageResultRequestControl(_settings.PageSize);
        if (page.PageSize > 0 && name is null)
        {
            request.Controls.Add(page);
        }

        var entries = new List<LdapEntry>();
        do
        {
            var response = (SearchResponse)_connection.SendRequest(request);
            _resetTimeout();
            if (response.ResultCode != ResultCode.Success)
            {
                throw new IOException($"the search in {request.DistinguishedName} ends with {response.ResultCode}");
            }

            entries.AddRange(response.Entries.Cast<SearchResultEntry>()
                .Select(entry => new LdapEntry(
                    entry.DistinguishedName,
                    [.. search.Name.ExtractNames(ReadValues(entry, search.Name))],
                    ReadValues(entry, search.Links))));
            page.Cookie = response.Controls.OfType<PageResultResponseControl>().FirstOrDefault()?.Cookie ?? [];
        }
        while (page.Cookie.Length > 0);
        return entries;
    }

    private SearchRequest CreateSearchRequest(LdapSearch search, string? name)
    {
        var searchBase = string.Join(',', new[] { search.Base, _server.Root }.Where(part => part.Length > 0));
        var scope = (SearchScope)search.Scope;
        if (name is null)
        {
            return new SearchRequest(searchBase, $"(&{search.Filter})", scope, [search.Name.Type, search.Links.Type]);
        }

        var filter = $"(&{search.Filter}{search.Name.CreateEqualityFilter(name)})";
        return new SearchRequest(searchBase, filter, scope, [search.Name.Type]);
    }

    private static LdapConnection CreateConnection(int port) =>
        new(new LdapDirectoryIdentifier(IPAddress.Loopback.ToString(), port));

    private static T BindAndRun<T>(
        int port, LdapSettings settings, LdapServer server, Action resetTimeout, Func<LdapSession, T> work)
    {
        try
        {
            using var connection = CreateConnection(port);
            connection.AuthType = settings.User.Length > 0 ? AuthType.Basic : AuthType.Anonymous;
            connection.Timeout = settings.ReadTimeout * 2;
            connection.SessionOptions.ProtocolVersion = 3;
            // A referral could send the node's login to any host.
            connection.SessionOptions.ReferralChasing = ReferralChasingOptions.None;
            var session = new LdapSession(connection, settings, server, resetTimeout);
            if (settings.User.Length == 0)
            {
                connection.Bind();
                connection.AuthType = AuthType.Basic;
            }
            else if (!session.TryBind(settings.User, settings.Password))
            {
                throw new IOException(
                    "it refuses ldap.java.naming.security.principal with ldap.java.naming.security.credentials");
            }

            return work(session);
        }
        catch (DirectoryException e)
        {
            throw new IOException(e.Message.TrimEnd('.', ' '), e);
        }
    }

    private static List<string> ReadValues(SearchResultEntry entry, LdapAttribute attribute)
    {
        // Active Directory truncates an attribute after 1,500 values, and then adds ";range=" to its name.
        if (entry.Attributes.AttributeNames.Cast<string>()
            .Any(type => type.Contains(";range=", StringComparison.OrdinalIgnoreCase)))
        {
            throw new IOException($"it sends only a part of {entry.DistinguishedName}: set ldap.search.mode=USERS");
        }

        var values = entry.Attributes[attribute.Type]?.GetValues(typeof(string)) ?? [];
        return [.. values.Cast<string>()];
    }
}
