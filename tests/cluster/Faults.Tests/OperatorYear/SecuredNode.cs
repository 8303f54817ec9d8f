using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Milena.Faults.Nodes;
using Milena.Platform;
using Milena.Support;

namespace Milena.Faults.Tests.OperatorYear;

/// <summary>A node with a folder and a network namespace of its own, which starts only from its files.</summary>
internal sealed class SecuredNode(int id, NodeNetwork network, Journal journal) : IDisposable
{
    public const int ClientPort = 9092;
    public const int AkkaPort = 4053;
    public const int QuorumPort = 4054;

    private RunningProgram? _process;

    public int Id => id;

    /// <summary>The number of its namespace in the network, for the next start.</summary>
    public required int Machine { get; set; }

    /// <summary>The executable for the next start.</summary>
    public required string Program { get; set; }

    public string Host => network.HostOf(Machine);

    public string Folder { get; } = Directory.CreateDirectory(Path.Combine(journal.Folder, $"node-{id}")).FullName;

    public string SettingsFile => $"node-{id}.properties";

    public string CertificateFile => $"node-{id}.pem";

    /// <summary>What it has logged since its last start.</summary>
    public string Log => _process!.Error;

    /// <summary>Returns at once, because a node may need the others to get ready.</summary>
    public void Start()
    {
        journal.WriteNote($"Node {id} starts on {Host}.");
        _process?.Dispose();
        var start = DescribeCommand(Program, "start", "--config", SettingsFile);
        start.Environment[Invariant.Variable] = "1";
        _process = new RunningProgram(start, line => journal.AppendLine($"node-{id}", line));
    }

    public void WaitUntilReady()
    {
        _process!.AwaitOutput(() => _process.Output.Length > 0, $"the greeting of node {id}");
        WaitForProbe("ready");
        journal.WriteNote($"Node {id} is ready.");
    }

    /// <summary>Restarts it as the upgrade guide's loop does.</summary>
    public void Restart()
    {
        WaitForProbe("safe-to-restart");
        Stop();
        Start();
        WaitUntilReady();
    }

    public void Stop()
    {
        journal.WriteNote($"Node {id} stops.");
        Assert.Equal(0, _process!.Stop());
    }

    public void Kill()
    {
        journal.WriteNote($"Node {id} is killed.");
        _process!.Kill();
    }

    public int WaitForExit() => _process!.WaitForExit();

    public void EraseDisk() => Directory.Delete(Path.Combine(Folder, $"data-{id}"), recursive: true);

    /// <summary>Runs a command of <c>milena</c> on the node's machine, in its folder.</summary>
    public string Run(params string[] arguments)
    {
        var result = ExternalProgram.Run(DescribeCommand([Program, .. arguments]));
        journal.WriteNote($"node-{id}$ milena {string.Join(' ', arguments)}\n{result.Text}");
        return result.EnsureSuccess();
    }

    /// <summary>Whether a new connection to the port gets the certificate that is in the node's folder.</summary>
    public bool PresentsCertificate(int port)
    {
        using var expected = X509Certificate2.CreateFromPem(File.ReadAllText(Path.Combine(Folder, CertificateFile)));
        using var connection = new TcpClient(Host, port);
        using var tls = new SslStream(connection.GetStream(), leaveInnerStreamOpen: false, IsExpected);
        try
        {
            tls.AuthenticateAsClient(Host);
            return true;
        }
        catch (AuthenticationException)
        {
            return false;
        }

        bool IsExpected(object sender, X509Certificate? presented, X509Chain? chain, SslPolicyErrors errors) =>
            expected.Equals(presented);
    }

    public void Dispose() => _process?.Dispose();

    private void WaitForProbe(string probe)
    {
        var curl = DescribeCommand(
            "curl", "-sS", "--fail-with-body", "--noproxy", "*", $"127.0.0.1:9404/health/{probe}");
        ProgramResult? response = null;
        Wait.Until(
            () =>
            {
                response = ExternalProgram.Run(curl);
                return response.ExitCode == 0;
            },
            Wait.Timeout,
            () => $"node {id} is {probe}: {response?.Text}");
    }

    private ProcessStartInfo DescribeCommand(params string[] command)
    {
        string[] words = [.. network.LauncherOf(Machine), .. command];
        return new ProcessStartInfo(words[0], words[1..]) { WorkingDirectory = Folder };
    }
}
