using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

/// <summary>
/// Samba as the domain controller of example.test, started when it is first needed. See <see cref="PasswordOf"/>.
/// </summary>
/// <remarks>
/// Its ports are fixed, so it runs in a network namespace of its own. socat relays two free ports of 127.0.0.1 to it.
/// </remarks>
public sealed class SambaDomain : IDisposable
{
    private const string Program = "/usr/sbin/samba";

    private readonly ServerProcess _samba = new();
    private readonly ServerProcess _relay = new();
    private readonly ServerProcess _tlsRelay = new();
    private readonly TestCertificates _certificates = new();
    private readonly int _port = FreePorts.InARow(2);
    private readonly Lazy<string[]> _settings;

    public SambaDomain() => _settings = new Lazy<string[]>(Start);

    public string ClearTextUrl => $"ldap://127.0.0.1:{_port}";

    /// <summary>
    /// The node settings for this directory: the example in <c>docs/operate/roles.md</c>, with this server's address
    /// and certificate authority.
    /// </summary>
    public string[] Settings
    {
        get
        {
            Skip.IfNot(TestProfile.IsNightly, "it starts Samba; PROFILE=nightly has it");
            Skip.IfNot(
                File.Exists(Program) && File.Exists("/usr/bin/socat"),
                "the package samba-ad-dc or socat is not installed");
            Skip.IfNot(Environment.IsPrivilegedProcess, "Samba and its network namespace need root");
            return _settings.Value;
        }
    }

    public static string PasswordOf(string user) => $"Päss-1-{user}";

    public void Dispose()
    {
        _relay.Dispose();
        _tlsRelay.Dispose();
        _samba.Dispose();
        _certificates.Dispose();
    }

    private string[] Start()
    {
        var folder = _samba.Folder;
        var identity = _certificates.IssueFile("dc.pem", "CN=dc");
        PostgreSqlServer.Run("chmod", "600", identity);
        var file = _samba.Write("smb.conf", $"""
            [global]
            server role = active directory domain controller
            server services = ldap
            realm = EXAMPLE.TEST
            workgroup = EXAMPLE
            netbios name = DC
            interfaces = lo
            bind interfaces only = yes
            tls keyfile = {identity}
            tls certfile = {identity}
            tls cafile = {_certificates.Authority}
            private dir = {folder}/private
            binddns dir = {folder}/dns
            state directory = {folder}
            cache directory = {folder}
            lock directory = {folder}
            pid directory = {folder}
            ncalrpc dir = {folder}/rpc
            log file = {folder}/log
            vfs objects = dfs_samba4 acl_xattr xattr_tdb
            xattr_tdb:file = {folder}/xattr.tdb
            [sysvol]
            path = {folder}/sysvol
            [netlogon]
            path = {folder}/sysvol/scripts
            """);
        var script = _samba.Write("start.sh", $$"""
            set -e
            ip link set lo up
            tool() { samba-tool "$@" --configfile={{file}}; }
            tool domain provision --realm=EXAMPLE.TEST --domain=EXAMPLE --dns-backend=NONE --host-name=dc --host-ip=127.0.0.1
            tool domain passwordsettings set --complexity=off
            tool ou add OU=Staff
            tool user add milena '{{PasswordOf("milena")}}'
            tool user add alice '{{PasswordOf("alice")}}' --given-name=Alice --surname=Smith --userou=OU=Staff
            tool user add Bob '{{PasswordOf("Bob")}}'
            tool user add carol '{{PasswordOf("carol")}}'
            tool user disable carol
            tool group add sales
            tool group add 'Søren & Co' --groupou=OU=Staff
            tool group add everybody
            tool group addmembers sales alice,Bob
            tool group addmembers 'Søren & Co' alice
            tool group addmembers everybody sales
            exec {{Program}} --foreground --no-process-group --debug-stdout --model=single --configfile={{file}}
            """);
        // The file lists the sockets of the namespace: 027C is the port 636, and 0A the state of a listener.
        _samba.Start(
            ["unshare", "--net", "sh", script],
            () => File.Exists($"{folder}/samba.pid")
                && File.ReadAllText($"/proc/{_samba.Id}/net/tcp")
                    .Contains(":027C 00000000:0000 0A", StringComparison.Ordinal));
        StartRelay(_relay, _port, 389);
        StartRelay(_tlsRelay, _port + 1, 636);
        return
        [
            .. File.ReadLines(Checkout.PathOf("docs/operate/roles.md"))
                .SkipWhile(line => line != "### Active Directory")
                .TakeWhile(line => line != "```").Where(line => line.StartsWith("ldap.", StringComparison.Ordinal))
                .Select(line => line.Replace("example.com", "example.test", StringComparison.Ordinal))
                .Select(line => line.Replace("dc=com", "dc=test", StringComparison.Ordinal)),
            $"ldap.java.naming.provider.url=ldaps://127.0.0.1:{_port + 1}",
            $"ldap.ssl.truststore.location={_certificates.Authority}",
            $"ldap.java.naming.security.credentials={PasswordOf("milena")}",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ];
    }

    private void StartRelay(ServerProcess relay, int port, int target) => relay.Start(
        [
            "socat",
            $"TCP-LISTEN:{port},bind=127.0.0.1,fork,reuseaddr",
            $@"EXEC:nsenter -t {_samba.Id} -n socat - TCP\:127.0.0.1\:{target}",
        ],
        () => ServerProcess.Listens(port));
}
