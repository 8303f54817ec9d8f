using Milena.Support;

namespace Milena.Faults.Tests.OperatorYear;

/// <summary>The procedures of <c>certificates.md</c>.</summary>
internal sealed class CredentialSteps(SecuredSite site, SiteHealth health, SteadyLoad load)
{
    private static readonly int[] TlsPorts = [SecuredNode.ClientPort, SecuredNode.AkkaPort, SecuredNode.QuorumPort];

    public void RenewCertificates()
    {
        site.RunSecure("renew");
        CopyCertificates();
    }

    public void ChangeAuthority()
    {
        site.RunSecure("change-ca --step trust");
        var last = site.Nodes[^1];
        CopyAuthorities(site.Nodes.SkipLast(1));
        health.ExpectDoctor(exitCode: 0, $"These brokers do not trust the new one: {last.Id}.");
        CopyAuthorities([last]);
        health.ExpectDoctor(exitCode: 0, "--step issue");
        load.Restart();

        site.RunSecure("change-ca --step issue");
        CopyCertificates();
        health.ExpectDoctor(exitCode: 0, "--step drop");

        site.RunSecure("change-ca --step drop");
        CopyAuthorities(site.Nodes);
        health.ExpectDoctorWithout("CA is being changed");
        ReconnectNode(last);
    }

    public void ChangePassword()
    {
        TakePasswordStep("accept");
        health.ExpectDoctor(exitCode: 0, "--step use");
        TakePasswordStep("use");
        health.ExpectDoctor(exitCode: 0, "--step drop");
        TakePasswordStep("drop");
        health.ExpectDoctorWithout("password is being changed");
        ReconnectNode(site.Nodes[0]);
    }

    /// <summary>Connections between the cluster ports stay, so only a restart shows that new ones work.</summary>
    private static void ReconnectNode(SecuredNode node) => node.Restart();

    private void TakePasswordStep(string step)
    {
        site.RunSecure($"change-password --step {step}");
        foreach (var node in site.Nodes)
        {
            site.CopyFile(node.SettingsFile, node);
        }
    }

    private void CopyAuthorities(IEnumerable<SecuredNode> nodes)
    {
        foreach (var node in nodes)
        {
            site.CopyFile(SecuredSite.AuthorityFile, node);
        }
    }

    private void CopyCertificates()
    {
        foreach (var node in site.Nodes)
        {
            site.CopyFile(node.CertificateFile, node);
            Wait.Until(() => TlsPorts.All(node.PresentsCertificate), () => $"on node {node.Id}");
        }
    }
}
