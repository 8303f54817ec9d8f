using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Milena.Host.Configuration;

namespace Milena.Host.Commands.Secure;

/// <summary>Replaces a cluster's CA in three steps, between which all certificates in use stay trusted.</summary>
/// <remarks>
/// Two files record the progress, so that a step can be repeated, also after a crash: <see cref="NextFile"/> exists
/// until the second step has ended, and <see cref="PreviousFile"/> from its start until the third has ended.
/// </remarks>
public sealed class SecureChangeAuthorityCommand(TimeProvider time) : ICommand
{
    /// <summary>The key and the certificate of the new CA.</summary>
    private const string NextFile = "ca-next.key";

    /// <summary>The certificate of the old CA.</summary>
    private const string PreviousFile = "ca-previous.pem";

    private const string StepOption = "--step";

    public string Name => "secure change-ca";

    public string Summary => "replace the certificate authority of a closed cluster while it runs";

    public string Help => """
        FOLDER --step trust|issue|drop

        Replaces the CA in a folder that milena secure init has written. No node restarts, and the old ca.key is not
        needed. Take the steps in this order. Each can be repeated, and says what to copy.
        To see when the next is due, run milena doctor.

          --step trust   create a new CA, and add it to ca.pem
          --step issue   issue the nodes' certificates from the new CA, whose key becomes ca.key
          --step drop    remove the old CA from ca.pem
        """;

    public IReadOnlyList<Option> Options => CommandOptions.WithValues(StepOption);

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var folder = new SecuredFolder(options.TheWord("FOLDER"));
        var now = time.GetUtcNow();
        var result = options.Get(StepOption) switch
        {
            "trust" => await TrustNewAuthorityAsync(folder, now),
            "issue" => await IssueCertificatesAsync(folder, now),
            "drop" => await DropOldAuthorityAsync(folder),
            var other => throw new StartupException($"{StepOption} takes trust, issue or drop, not '{other}'."),
        };
        await terminal.Output.WriteLineAsync(result);
        return ExitCodes.Success;
    }

    private static async Task<string> TrustNewAuthorityAsync(SecuredFolder folder, DateTimeOffset now)
    {
        if (folder.Has(PreviousFile))
        {
            throw new StartupException(
                $"The last change of the CA is not finished: go on with {StepOption} issue or {StepOption} drop.");
        }

        var trusted = folder.ReadCertificates(SecuredFolder.AuthoritiesFile);
        if (!folder.Has(NextFile))
        {
            using var created = ClusterCertificates.CreateSuccessor(now);
            await folder.WriteSecretsAsync([(NextFile, created.AuthorityKeyPem + created.AuthorityPem)]);
        }

        var next = folder.ReadCertificates(NextFile)[0];
        await folder.WriteCertificatesAsync(SecuredFolder.AuthoritiesFile, trusted.Union([next]));
        return $"""
            {folder.PathOf(SecuredFolder.AuthoritiesFile)} has the old CA and the new one, {next.Subject}.

            Copy it to every node and every client.
            Nodes and Milena's clients take it while they run; restart other clients.
            Check: milena doctor says that all brokers trust both. Then take {StepOption} issue.
            """;
    }

    private static async Task<string> IssueCertificatesAsync(SecuredFolder folder, DateTimeOffset now)
    {
        var trusted = folder.ReadCertificates(SecuredFolder.AuthoritiesFile);
        var nodes = folder.ListNodeFiles("pem")
            .ToDictionary(file => file, file => folder.ReadNodeCertificate(file, trusted));
        if (folder.Has(NextFile))
        {
            using var next = folder.ReadPem(NextFile, key => ClusterCertificates.FromKey(key, trusted));
            var files = nodes.Select(node => (node.Key, next.Issue(node.Value, now))).ToList();
            if (!folder.Has(PreviousFile))
            {
                var issued = nodes.Keys.Select(file => folder.ReadCertificates(file)[0]).ToList();
                var previous = trusted.Where(issuer => HasIssuedAny(issuer, issued));
                await folder.WriteCertificatesAsync(PreviousFile, previous);
            }

            await folder.WriteSecretsAsync([(SecuredFolder.KeyFile, next.AuthorityKeyPem), .. files]);
            await folder.DeleteAsync(NextFile);
        }
        else if (!folder.Has(PreviousFile))
        {
            throw new StartupException($"There is no new CA: begin with {StepOption} trust.");
        }

        var lines = nodes.Select(
            node => $"{folder.PathOf(node.Key)} is from the new CA, for {node.Value.DescribeHosts()}.");
        return $"""
            {string.Join(Environment.NewLine, lines)}

            Copy each to its node, which takes it without a restart.
            Check: milena doctor says that all brokers have certificates from the new CA. Then take {StepOption} drop.
            """;
    }

    private static async Task<string> DropOldAuthorityAsync(SecuredFolder folder)
    {
        if (folder.Has(NextFile))
        {
            throw new StartupException(
                $"The nodes have no certificates from the new CA: take {StepOption} issue first.");
        }

        if (!folder.Has(PreviousFile))
        {
            return $"Nothing was dropped, because no change of the CA is under way. {StepOption} trust begins one.";
        }

        var trusted = folder.ReadCertificates(SecuredFolder.AuthoritiesFile)
            .Except(folder.ReadCertificates(PreviousFile))
            .ToList();
        RequireTrustedNodes(folder, trusted);
        await folder.WriteCertificatesAsync(SecuredFolder.AuthoritiesFile, trusted);
        await folder.DeleteAsync(PreviousFile);

        var subjects = string.Join("; ", trusted.Select(authority => authority.Subject));
        return $"""
            {folder.PathOf(SecuredFolder.AuthoritiesFile)} has only {subjects}.

            Copy it to every node and every client.
            Check: milena doctor no longer says that the CA is being changed.
            """;
    }

    private static bool HasIssuedAny(X509Certificate2 issuer, List<X509Certificate2> nodes) =>
        nodes.Exists(node => ClusterCertificates.HasIssued(issuer, node));

    private static void RequireTrustedNodes(SecuredFolder folder, List<X509Certificate2> trusted)
    {
        foreach (var file in folder.ListNodeFiles("pem"))
        {
            var certificate = folder.ReadCertificates(file)[0];
            if (!trusted.Exists(issuer => ClusterCertificates.HasIssued(issuer, certificate)))
            {
                throw folder.Unusable(
                    file, "it is not from the new CA. Delete it, and issue it with milena secure add-node.");
            }
        }
    }
}
