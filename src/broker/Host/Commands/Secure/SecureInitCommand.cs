using System.CommandLine;
using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Host.Commands.Secure;

/// <summary>
/// Writes the certificates, passwords and settings of a cluster whose nodes and clients log in over TLS.
/// </summary>
public sealed class SecureInitCommand(IReadOnlyList<NodeModule> modules, TimeProvider time) : ICommand
{
    private const string NodesOption = "--nodes";
    private const string AdminOption = "--admin";

    public string Name => "secure init";

    public string Summary => "make certificates, passwords and settings for a closed cluster";

    public string Help => """
        FOLDER [options]

        Writes into a new folder: a certificate authority, a certificate and a configuration for each node, and settings for clients that
        authenticate as the administrator.

          --nodes HOST,...   where the nodes run, by names or addresses that clients can reach (default: three on 127.0.0.1)
          --admin NAME       the first user, which may do everything                          (default: admin)

        ca.key can make more nodes: keep it where no node is. milena secure add-node and milena secure renew need it.
        """;

    public IReadOnlyList<Option> Options => CommandOptions.WithValues(NodesOption, AdminOption);

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var folder = Path.GetFullPath(options.TheWord("FOLDER"));
        var hosts = HostNames.Parse(options.Find(NodesOption) ?? "127.0.0.1,127.0.0.1,127.0.0.1", NodesOption);
        var admin = options.Find(AdminOption) ?? "admin";
        ValidateAdminName(admin);

        try
        {
            if (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any())
            {
                throw new StartupException(
                    $"{folder} is not empty: name a new folder. The passwords and certificates in it may be in use.");
            }

            Directory.CreateDirectory(folder);
            var ports = modules.SelectMany(module => module.Ports).Where(port => port.IsHttp);
            await WriteClusterFilesAsync(folder, new SecuredCluster(hosts, admin, [.. ports]), hosts);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{folder} cannot be written: {e.Message}");
        }

        var startCommands = hosts.Select(
            (host, index) => $"  milena start --config node-{index + 1}.properties   # {host}");
        await terminal.Output.WriteLineAsync($"""
            {folder} has all that a closed cluster needs. Start each node in this folder, on its own machine:

            {string.Join(Environment.NewLine, startCommands)}

            Clients authenticate as {admin}: client.properties is for Java's clients and for milena, librdkafka.properties for kcat and
            Confluent's clients for .NET, Python and Go.

              milena topic list --config {Path.Combine(folder, "client.properties")}
            """);
        return ExitCodes.Success;
    }

    private static void ValidateAdminName(string admin)
    {
        var hasValidCharacters = admin.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.');
        if (admin.Length == 0 || !hasValidCharacters)
        {
            throw new StartupException($"{AdminOption} takes letters, digits, '-', '_' and '.', not '{admin}'.");
        }

        if (admin == SecuredCluster.NodeUser)
        {
            throw new StartupException(
                $"{AdminOption} cannot be '{admin}': the nodes authenticate to each other by this name.");
        }
    }

    private async Task WriteClusterFilesAsync(string folder, SecuredCluster cluster, IReadOnlyList<string> hosts)
    {
        var now = time.GetUtcNow();
        using var certificates = ClusterCertificates.Create(now);
        var authority = Path.Combine(folder, SecuredFolder.AuthoritiesFile);
        await File.WriteAllTextAsync(authority, certificates.AuthorityPem);
        await SecretFile.WriteAsync(Path.Combine(folder, SecuredFolder.KeyFile), certificates.AuthorityKeyPem);
        for (var number = 1; number <= hosts.Count; number++)
        {
            var node = NodeCertificate.ForHosts([hosts[number - 1]]);
            await SecretFile.WriteAsync(Path.Combine(folder, $"node-{number}.pem"), certificates.Issue(node, now));
            await SecretFile.WriteAsync(
                Path.Combine(folder, $"node-{number}.properties"), cluster.NodeProperties(number));
        }

        await SecretFile.WriteAsync(Path.Combine(folder, "client.properties"), cluster.ClientProperties(authority));
        await SecretFile.WriteAsync(
            Path.Combine(folder, "librdkafka.properties"), cluster.LibrdkafkaProperties(authority));
    }
}
