using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

/// <summary>
/// A private OpenLDAP server for a test, on two free ports of 127.0.0.1. Each password is the user name followed by
/// "-päss".
/// </summary>
public sealed class OpenLdap : IDisposable
{
    private const string Program = "/usr/sbin/slapd";

    private static readonly string[] Users = ["reader", "alice", "bob", "admin", "smith, j(*)"];

    private readonly int _port = FreePorts.InARow(2);
    private Process? _server;

    public OpenLdap()
    {
        if (IsInstalled)
        {
            Start(("sales", ["alice", "bob", "smith, j(*)"]), ("guests", ["bob"]), ("ops", ["alice"]));
        }
    }

    /// <summary>Always true in CI, so that a missing slapd fails the tests there instead of skipping them.</summary>
    public static bool IsInstalled => File.Exists(Program) || Environment.GetEnvironmentVariable("CI") is not null;

    public TestCertificates Certificates { get; } = new();

    public string Url => $"ldap://127.0.0.1:{_port}/dc=example";

    public string TlsUrl => $"ldaps://127.0.0.1:{_port + 1}/dc=example";

    /// <summary>The arguments that make a node use this directory. Later arguments override them.</summary>
    public string[] Arguments =>
    [
        "--set", $"ldap.java.naming.provider.url={Url}",
        "--set", "ldap.java.naming.security.principal=uid=reader,ou=users,dc=example",
        "--set", "ldap.java.naming.security.credentials=reader-päss",
        "--set", "ldap.group.member.attribute.pattern=UID=(.*),ou=users,dc=example",
        "--set", "ldap.search.page.size=2",
        "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    ];

    /// <summary>Each entry has this second value of <c>uid</c>, which its distinguished name lacks.</summary>
    public static string SecondNameOf(string user) => $"{user}-2";

    /// <summary>Starts the server again, with these groups.</summary>
    public void Start(params (string Name, string[] Members)[] groups)
    {
        Stop();
        var identity = Certificates.IssueFile("ldap.pem", "CN=ldap");
        // The server accepts an empty password, as Active Directory does, and returns at most two entries at a time.
        var settings = Certificates.Write("slapd.conf", $"""
            include /etc/ldap/schema/core.schema
            include /etc/ldap/schema/cosine.schema
            include /etc/ldap/schema/inetorgperson.schema
            modulepath /usr/lib/ldap
            moduleload back_mdb
            TLSCertificateFile {identity}
            TLSCertificateKeyFile {identity}
            allow bind_anon_dn
            sizelimit size.soft=2 size.hard=2 size.prtotal=unlimited
            database mdb
            dbnosync
            suffix dc=example
            directory {Directory.CreateDirectory(Path.Combine(Certificates.Folder, $"{Guid.NewGuid():N}")).FullName}

            """);
        string[] entries =
        [
            "dn: dc=example\nobjectClass: domain\ndc: example",
            "dn: ou=users,dc=example\nobjectClass: organizationalUnit\nou: users",
            "dn: ou=groups,dc=example\nobjectClass: organizationalUnit\nou: groups",
            .. Users.Select(
                user => $"dn: {GetDistinguishedName(user)}\nobjectClass: inetOrgPerson\ncn: x\nsn: x\n"
                    + $"uid: {user}\nuid: {SecondNameOf(user)}\n"
                    + $"userPassword:: {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}-päss"))}"
                    + string.Concat(groups.Where(group => group.Members.Contains(user))
                        .Select(group => $"\nseeAlso: cn={group.Name},ou=groups,dc=example"))),
            .. groups.Select(
                group => $"dn: cn={group.Name},ou=groups,dc=example\nobjectClass: groupOfNames\ncn: {group.Name}"
                    + string.Concat(group.Members.Select(user => $"\nmember: {GetDistinguishedName(user)}"))),
        ];
        PostgreSqlServer.Run(
            Program, "-T", "add", "-q", "-f", settings, "-l",
            Certificates.Write("data.ldif", string.Join("\n\n", entries) + "\n"));
        _server = Process.Start(
            Program, ["-d", "0", "-f", settings, "-h", $"ldap://127.0.0.1:{_port} ldaps://127.0.0.1:{_port + 1}"]);
        Wait.Until(() => IsListening(_port) && IsListening(_port + 1), () => "slapd listens");

        static string GetDistinguishedName(string user) =>
            $"uid={user.Replace(",", @"\,", StringComparison.Ordinal)},ou=users,dc=example";
    }

    public void Stop()
    {
        _server?.Kill();
        _server?.WaitForExit();
        _server?.Dispose();
        _server = null;
    }

    public void Dispose()
    {
        Stop();
        Certificates.Dispose();
    }

    private static bool IsListening(int port)
    {
        try
        {
            using var client = new TcpClient();
            client.Connect(IPAddress.Loopback, port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
