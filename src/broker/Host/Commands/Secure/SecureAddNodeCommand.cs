using System.CommandLine;
using System.Globalization;
using Milena.Host.Configuration;

namespace Milena.Host.Commands.Secure;

/// <summary>Writes the files of a new node, or adds host names to the certificate of an existing one.</summary>
public sealed class SecureAddNodeCommand(TimeProvider time) : ICommand
{
    private const string IdOption = "--node-id";
    private const string HostsOption = "--hosts";

    public string Name => "secure add-node";

    public string Summary => "issue the files of a new node, or new host names for a node";

    public string Help => """
        FOLDER --node-id N --hosts HOST,...

        Writes node-N.pem and node-N.properties into a folder that milena secure init has written. The settings are
        those of the first node there, with the new node's id, addresses and files.

          --node-id N        the node's id
          --hosts HOST,...   the names or addresses under which it is reached; it listens on the first

        An existing node keeps its settings and host names, and gets these too. To drop names, delete its node-N.pem.
        """;

    public IReadOnlyList<Option> Options => CommandOptions.WithValues(IdOption, HostsOption);

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var folder = new SecuredFolder(options.TheWord("FOLDER"));
        var id = ParseId(options.Get(IdOption));
        var hosts = HostNames.Parse(options.Get(HostsOption), HostsOption);
        var certificateFile = $"node-{id}.pem";
        var settingsFile = $"node-{id}.properties";
        using var authority = folder.ReadAuthority();
        var node = folder.Has(certificateFile)
            ? folder.ReadNodeCertificate(certificateFile, [authority.Authority]).WithHosts(hosts)
            : NodeCertificate.ForHosts(hosts);
        List<(string, string)> files = [(certificateFile, authority.Issue(node, time.GetUtcNow()))];
        var isNew = !folder.Has(settingsFile);
        if (isNew)
        {
            files.Add((settingsFile, new NewNodeSettings(ReadExistingNodes(folder)).Create(id, hosts[0])));
        }

        await folder.WriteSecretsAsync(files);
        await terminal.Output.WriteLineAsync($"{folder.PathOf(certificateFile)} is new, for {node.DescribeHosts()}.");
        await terminal.Output.WriteLineAsync(isNew ? DescribeNewNode(folder, id, hosts[0]) : DescribeExistingNode(id));
        return ExitCodes.Success;
    }

    private static int ParseId(string text)
    {
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id))
        {
            throw new StartupException($"{IdOption} takes a number from 0, not '{text}'.");
        }

        return id;
    }

    private static List<PropertiesText> ReadExistingNodes(SecuredFolder folder) =>
        folder.ListNodeFiles("properties").ConvertAll(file =>
        {
            var settings = folder.ReadProperties(file);
            if (NewNodeSettings.RequiredKeys.Except(settings.Values.Keys).FirstOrDefault() is { } missing)
            {
                throw folder.Unusable(file, $"it lacks {missing}.");
            }

            return settings;
        });

    private static string DescribeNewNode(SecuredFolder folder, int id, string host) => $"""
        {folder.PathOf($"node-{id}.properties")} is new.

        Copy both and ca.pem into one folder on {host}, and run there: milena start --config node-{id}.properties
        Check: milena status lists broker {id}.
        """;

    private static string DescribeExistingNode(int id) => $"""

        Copy it to node {id}, which takes it without a restart.
        node-{id}.properties is unchanged: to move the node, change the addresses there.
        A node that has not run yet also needs node-{id}.properties and ca.pem.
        Check: milena doctor names no certificate.
        """;
}
