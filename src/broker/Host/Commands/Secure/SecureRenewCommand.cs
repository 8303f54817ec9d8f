using System.Globalization;

namespace Milena.Host.Commands.Secure;

/// <summary>Issues new certificates for the nodes of a cluster that <see cref="SecureInitCommand"/> has made.</summary>
public sealed class SecureRenewCommand(TimeProvider time) : ICommand
{
    public string Name => "secure renew";

    public string Summary => "issue new certificates for the nodes of a closed cluster";

    public string Help => """
        FOLDER

        Issues new keys and certificates, valid for two years, for each node-N.pem in a folder that milena secure init
        has written. They keep their host names. A running node takes a new file without a restart.
        """;

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var folder = new SecuredFolder(new Arguments(arguments, options: []).TheWord("FOLDER"));
        var now = time.GetUtcNow();
        using var authority = folder.ReadAuthority();
        var nodes = folder.ListNodeFiles("pem")
            .ToDictionary(file => file, file => folder.ReadNodeCertificate(file, [authority.Authority]));
        await folder.WriteSecretsAsync(nodes.Select(node => (node.Key, authority.Issue(node.Value, now))));
        foreach (var (file, node) in nodes)
        {
            await terminal.Output.WriteLineAsync($"{folder.PathOf(file)} is new, for {node.DescribeHosts()}.");
        }

        var end = authority.GetExpiration(now);
        var endDate = end.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
        await terminal.Output.WriteLineAsync($"""

            They are valid until {endDate}. Copy each to its node, which takes it without a restart.
            Check: milena doctor names no certificate.
            """);
        if (end == authority.Authority.NotAfter)
        {
            await terminal.Output.WriteLineAsync(
                "The CA expires on that day too. Replace it before: milena secure change-ca FOLDER --step trust");
        }

        return ExitCodes.Success;
    }
}
