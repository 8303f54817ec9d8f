using System.Globalization;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

internal sealed record Mount(string Source, string Target, bool IsReadOnly = false);

/// <summary>The settings of a container. A null setting takes the image's default.</summary>
internal sealed record ContainerSpec(string Name)
{
    public IReadOnlyList<string>? Command { get; init; }

    public string? User { get; init; }

    public Dictionary<string, string> Variables { get; init; } = [];

    public IReadOnlyList<Mount> Mounts { get; init; } = [];
}

/// <summary>
/// Simulates a container host with Linux namespaces, without a container engine. Each container has its own files,
/// processes, host name and IP address. The network is isolated, so containers can use their configured fixed ports.
/// </summary>
internal sealed class ContainerHost : IDisposable
{
    public const string Address = "10.99.0.1";

    private readonly List<RunningProgram> _programs = [];
    private readonly Dictionary<RunningProgram, string> _pidFiles = [];
    private readonly Dictionary<string, (string Address, string Network)> _containerNetworks = [];
    private readonly ContainerImage _image;
    private readonly string _network;

    public ContainerHost()
    {
        Skip.IfNot(
            OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "Only root on Linux may make namespaces.");
        Clients.Require("ip", "apt-get install iproute2");
        using (var probe = new RunningProgram(
            "unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "ip", "link", "add", "type", "veth"))
        {
            Skip.If(probe.WaitForExit() != 0, $"This machine permits no namespaces: {probe.Text}");
        }

        Folder = Directory.CreateTempSubdirectory("milena-containers-").FullName;
        _image = new ContainerImage(Path.Combine(Folder, "image"));
        File.WriteAllText(Hosts, "127.0.0.1 localhost\n");
        _network = NewNetwork();
        Run($"ip link set lo up && ip link add name bridge0 type bridge && ip address add {Address}/24 dev bridge0 && ip link set bridge0 up");
    }

    /// <summary>The working directory of the machine's own commands.</summary>
    public string Folder { get; }

    /// <summary>What the programs have printed last, for the message of a failure.</summary>
    public string Logs =>
        string.Join(
            "\n----\n",
            _programs.Select(program => program.Text).Select(text => text[Math.Max(0, text.Length - 3000)..]));

    private string Hosts => Path.Combine(Folder, "hosts");

    /// <summary>Attaches a container to the network, and registers its name and aliases in the hosts file.</summary>
    public void Connect(string name, params string[] aliases)
    {
        var address = $"10.99.0.{_containerNetworks.Count + 2}";
        var network = NewNetwork();
        var link = $"link{_containerNetworks.Count}";
        _containerNetworks[name] = (address, network);
        File.AppendAllText(Hosts, $"{address} {name} {string.Join(' ', aliases)}\n");
        Run($"""
            ip link add name {link} type veth peer name eth0 netns {network}
            ip link set {link} master bridge0 up
            nsenter -n -t {network} sh -c 'ip link set lo up && ip address add {address}/24 dev eth0 && ip link set eth0 up'
            """);
    }

    /// <summary>Forwards a host port to a container port.</summary>
    public void Publish(int port, string container, int target)
    {
        Clients.Require("socat", "apt-get install socat");
        Start("socat", $"TCP4-LISTEN:{port},fork,reuseaddr", $"TCP4:{_containerNetworks[container].Address}:{target}");
    }

    /// <summary>
    /// Returns a named volume. As in Docker, an empty volume inherits the owner of its mount point in the image.
    /// </summary>
    public Mount Volume(string name, string target)
    {
        var volume = Directory.CreateDirectory(Path.Combine(Folder, "volumes", name));
        if (!volume.EnumerateFileSystemInfos().Any() && Directory.Exists(_image.Root + target))
        {
            Clients.Run("chown", null, [$"--reference={_image.Root}{target}", volume.FullName]);
        }

        return new Mount(volume.FullName, target);
    }

    /// <summary>Starts a fresh container, even if a container with the same name has run before.</summary>
    public RunningProgram Start(ContainerSpec container)
    {
        var root = Path.Combine(Folder, $"root-{_programs.Count}");
        Clients.Run("cp", null, ["-al", _image.Root, root]);
        var launch = _image.CreateLaunchCommand(
            root, container with { Mounts = [new(Hosts, "/etc/hosts", IsReadOnly: true), .. container.Mounts] });
        var program = TrackForDisposal(
            new RunningProgram(["nsenter", "-n", "-t", _containerNetworks[container.Name].Network, .. launch]));
        _pidFiles[program] = Path.Combine(root, "pid");
        return program;
    }

    /// <summary>Stops a container as an engine does, by a signal to its first process.</summary>
    /// <returns>Its exit code.</returns>
    public int Stop(RunningProgram container)
    {
        Clients.Run("kill", null, ["-TERM", File.ReadAllText(_pidFiles[container]).Trim()]);
        return container.WaitForExit();
    }

    /// <summary>Starts a program on the host, outside any container.</summary>
    public RunningProgram Start(params string[] command) => TrackForDisposal(new RunningProgram(OnMachine(command)));

    /// <summary>Runs commands on the machine, which has <c>milena</c> on its path.</summary>
    public string Run(string script) => Clients.Run("env", null, OnMachine("bash", "-ec", script));

    /// <summary>Repeats commands on the machine until they succeed.</summary>
    public void RunUntilSuccess(string script)
    {
        var lastOutput = "";
        Wait.Until(Succeeds, () => $"{script}: {lastOutput}\n{Logs}");

        bool Succeeds()
        {
            // After a failure, "! sleep 1" delays the next attempt and keeps the exit code nonzero.
            using var attempt =
                new RunningProgram(OnMachine("bash", "-c", $"( set -eo pipefail; {script} ); [ $? = 0 ] || ! sleep 1"));
            var code = attempt.WaitForExit();
            lastOutput = attempt.Text;
            return code == 0;
        }
    }

    public void Dispose()
    {
        _programs.ForEach(program => program.Dispose());
        Directory.Delete(Folder, recursive: true);
    }

    private string[] OnMachine(params string[] command) =>
    [
        "nsenter", "-n", "-t", _network, "env", "-C", Folder,
        $"PATH={Path.GetDirectoryName(NodeProcess.Program)}:{Environment.GetEnvironmentVariable("PATH")}", .. command,
    ];

    /// <returns>
    /// The ID of a process that keeps the new network namespace alive. It exits with the test process.
    /// </returns>
    private string NewNetwork()
    {
        var holder = TrackForDisposal(new RunningProgram("unshare", "--net", "sh", "-c", "echo network; exec cat"));
        holder.AwaitOutput("network\n");
        return holder.Id.ToString(CultureInfo.InvariantCulture);
    }

    private RunningProgram TrackForDisposal(RunningProgram program)
    {
        _programs.Add(program);
        return program;
    }
}
