using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Host.Commands.Secure;

/// <summary>What a node's certificate says about the node. A renewal keeps it.</summary>
/// <param name="Hosts">The names and addresses under which the node is reached.</param>
internal sealed record NodeCertificate(X500DistinguishedName Subject, IReadOnlyList<string> Hosts)
{
    /// <summary>The name that marks a certificate as a node's. It leaves the subject, and so the user, alone.</summary>
    public const string NodeName = "node.milena.internal";

    private static readonly string[] CommonNames = ["localhost", "127.0.0.1", NodeName];

    /// <param name="hosts">The first becomes the subject.</param>
    public static NodeCertificate ForHosts(IReadOnlyList<string> hosts) =>
        new(new X500DistinguishedName($"CN=\"{hosts[0]}\""), hosts);

    public static NodeCertificate Of(X509Certificate2 certificate)
    {
        List<string> hosts = [];
        foreach (var names in certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>())
        {
            hosts.AddRange(names.EnumerateDnsNames());
            hosts.AddRange(names.EnumerateIPAddresses().Select(address => address.ToString()));
        }

        return new NodeCertificate(certificate.SubjectName, [.. hosts.Except(CommonNames)]);
    }

    public NodeCertificate WithHosts(IEnumerable<string> hosts) =>
        this with { Hosts = [.. Hosts.Union(hosts, StringComparer.OrdinalIgnoreCase)] };

    public X509Extension BuildAlternativeNames()
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var name in CommonNames.Union(Hosts))
        {
            if (IPAddress.TryParse(name, out var address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(name);
            }
        }

        return names.Build();
    }

    public string DescribeHosts() => Hosts.Count == 0 ? "127.0.0.1" : string.Join(", ", Hosts);
}
