using System.Diagnostics;
using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Tests.OperatorYear;

/// <summary>What an operator has: the folder of <c>milena secure init</c>, the nodes, and the commands.</summary>
/// <remarks>Commands are written as in a shell without quoting: each space ends a word.</remarks>
internal sealed class SecuredSite(NodeNetwork network, Journal journal) : IDisposable
{
    /// <summary>Enough for six nodes, and for new addresses of five.</summary>
    public const int Machines = 11;

    public const string AuthorityFile = "ca.pem";
    public const string LibrdkafkaFile = "librdkafka.properties";

    private const string ClientFile = "client.properties";

    private readonly List<SecuredNode> _nodes = [];
    private int _lastNodeId;
    private int _lastMachine;

    /// <summary>The nodes that belong to the cluster, the oldest first.</summary>
    public IReadOnlyList<SecuredNode> Nodes => [.. _nodes];

    public string PathOf(string file) => Path.Combine(journal.Folder, "secured", file);

    /// <summary>Writes the folder for a cluster of one node, with the program that the node will run.</summary>
    public SecuredNode Initialize(string program)
    {
        var node = CreateNode(program);
        ExternalProgram.Run(program, "secure", "init", PathOf(""), "--nodes", node.Host).EnsureSuccess();
        EditSetting(node.SettingsFile, "offsets.topic.num.partitions", "3");
        EditSetting(node.SettingsFile, "milena.disk.reserve.bytes", "0");

        // On a busy machine, a new node's first TLS handshakes take longer than the default second.
        EditSetting(node.SettingsFile, "controller.quorum.request.timeout.ms", "5000");
        CopyFiles(node);
        return node;
    }

    /// <summary>Issues the files of a node with the next id, and copies them to a new machine.</summary>
    public SecuredNode IssueNode(string program)
    {
        var node = CreateNode(program);
        RunSecure($"add-node --node-id {node.Id} --hosts {node.Host}");
        CopyFiles(node);
        return node;
    }

    /// <summary>Gives a stopped node a new machine, and its certificate and settings the new address.</summary>
    public void Relocate(SecuredNode node)
    {
        var formerHost = node.Host;
        node.Machine = ++_lastMachine;
        RunSecure($"add-node --node-id {node.Id} --hosts {node.Host}");
        var settings = File.ReadAllText(PathOf(node.SettingsFile));
        File.WriteAllText(
            PathOf(node.SettingsFile), settings.Replace($"{formerHost}:", $"{node.Host}:", StringComparison.Ordinal));
        CopyFiles(node);
    }

    /// <summary>Takes a node that has left the cluster out of the folder and the lists of addresses.</summary>
    public void Retire(SecuredNode node)
    {
        _nodes.Remove(node);
        node.Dispose();
        File.Delete(PathOf(node.SettingsFile));
        File.Delete(PathOf(node.CertificateFile));
        UpdateJoinLists();
        UpdateBootstrapServers();
    }

    public void UpdateJoinLists() => ConfigureNodes("milena.join", ListAddresses(SecuredNode.AkkaPort));

    public void UpdateBootstrapServers()
    {
        EditSetting(ClientFile, "bootstrap.servers", ListAddresses(SecuredNode.ClientPort));
        EditSetting(LibrdkafkaFile, "bootstrap.servers", ListAddresses(SecuredNode.ClientPort));
    }

    /// <summary>Changes a setting in the files of all nodes, for their next start.</summary>
    public void ConfigureNodes(string key, string value)
    {
        foreach (var node in _nodes)
        {
            EditSetting(node.SettingsFile, key, value);
            CopyFile(node.SettingsFile, node);
        }
    }

    public void CopyFile(string file, SecuredNode node) =>
        File.Copy(PathOf(file), Path.Combine(node.Folder, file), overwrite: true);

    /// <summary>Runs a subcommand of <c>milena secure</c> on the folder.</summary>
    public void RunSecure(string command) => Execute($"secure {command} secured").EnsureSuccess();

    /// <summary>Runs a command as the administrator. It must succeed.</summary>
    public string Run(string command) => TryRun(command).EnsureSuccess();

    public ProgramResult TryRun(string command) => Execute(AddLogin(command));

    /// <summary>Runs a command that waits for the operator, who acts when it prints the prompt.</summary>
    public void RunAndRespond(string command, string prompt, Action respond)
    {
        journal.WriteNote($"$ milena {command}");
        using var running = new RunningProgram(DescribeCommand(AddLogin(command)));
        running.AwaitOutput(prompt);
        respond();
        var exitCode = running.WaitForExit();
        journal.WriteNote($"milena {command} has ended with {exitCode}:\n{running.Text}");
        Assert.Equal(0, exitCode);
    }

    public void Dispose() => _nodes.ForEach(node => node.Dispose());

    private static string AddLogin(string command) => $"{command} --config secured/{ClientFile}";

    private SecuredNode CreateNode(string program)
    {
        var node = new SecuredNode(++_lastNodeId, network, journal) { Machine = ++_lastMachine, Program = program };
        _nodes.Add(node);
        return node;
    }

    private void CopyFiles(SecuredNode node)
    {
        CopyFile(AuthorityFile, node);
        CopyFile(node.CertificateFile, node);
        CopyFile(node.SettingsFile, node);
    }

    private string ListAddresses(int port) => string.Join(',', _nodes.Select(node => $"{node.Host}:{port}"));

    private void EditSetting(string file, string key, string value)
    {
        var others = File.ReadAllLines(PathOf(file))
            .Where(line => !line.StartsWith($"{key}=", StringComparison.Ordinal));
        File.WriteAllLines(PathOf(file), [.. others, $"{key}={value}"]);
    }

    private ProgramResult Execute(string command)
    {
        var result = ExternalProgram.Run(DescribeCommand(command));
        journal.WriteNote($"$ milena {command} (exit code {result.ExitCode})\n{result.Text}");
        return result;
    }

    private ProcessStartInfo DescribeCommand(string command) =>
        new(NodeProcess.Program, command.Split(' ')) { WorkingDirectory = journal.Folder };
}
