using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Tests.Shortages;

public enum ShortResource
{
    DataSpace,

    /// <summary>The space under standard error.</summary>
    LogSpace,

    /// <summary>Idle clients of all ports take the descriptors.</summary>
    Connections,

    /// <summary>No descriptor can be had, as when the system's table is full.</summary>
    Descriptors,
    Threads,

    /// <summary>Unfinished requests ask for more than the heap.</summary>
    Memory,
}

/// <summary>A real node with all its ports, of which one resource can be made short. Needs Linux and root.</summary>
internal sealed class ConstrainedNode : IDisposable
{
    private const int MaxDescriptors = 1024;
    private const int HeapBytes = 256 << 20;

    /// <summary>The limit of threads does not apply to root. The node keeps the right to use root's files.</summary>
    private static readonly string[] RunAsNobodyCommand =
        ["setpriv", "--reuid=65534", "--inh-caps=+dac_override", "--ambient-caps=+dac_override"];

    private readonly ShortResource _resource;
    private readonly SmallDisk _disk = new(megabytes: 64);
    private readonly List<Socket> _idleClients = [];

    public ConstrainedNode(ShortResource resource)
    {
        _resource = resource;
        string[] services = ["registry", "rest", "connect", "sql", "console"];
        Ports = services.ToDictionary(service => service, _ => FreePorts.One());
        Process = new NodeProcess { Launcher = ChooseLauncher() };
        Process.Variables["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}";
    }

    public NodeProcess Process { get; }

    public IReadOnlyDictionary<string, int> Ports { get; }

    public string Log => File.Exists(LogFile) ? File.ReadAllText(LogFile) : Process.Output;

    private string LogFile => Path.Combine(_disk.Folder, "node.log");

    public void Start()
    {
        var data = _resource == ShortResource.DataSpace ? Path.Combine(_disk.Folder, "data") : Process.Data;
        var ports = Ports.SelectMany(port => new[] { $"--{port.Key}-listen", $"127.0.0.1:{port.Value}" });
        string[] frequentSnapshots = ["--set", "metadata.log.max.record.bytes.between.snapshots=1000"];
        Process.Start(["--data", data, .. ports, .. NodeProcess.SmallCoordinators, .. frequentSnapshots]);
    }

    public void BeginShortage()
    {
        switch (_resource)
        {
            case ShortResource.DataSpace:
                _disk.Fill(leaveKilobytes: 0);
                break;
            case ShortResource.LogSpace:
                _disk.Fill(leaveKilobytes: 0);
                FillLastPageOfLog();
                break;
            case ShortResource.Connections:
                TakeAllDescriptors();
                break;
            case ShortResource.Descriptors:
                SetLimit("--nofile=3:");
                break;
            case ShortResource.Threads:
                SetLimit("--nproc=1:");
                break;
            case ShortResource.Memory:
                BeginLargeRequests();
                break;
        }
    }

    public void EndShortage()
    {
        _disk.Free();
        CloseIdleClients();
        SetLimit($"--nofile={MaxDescriptors}:");
        SetLimit("--nproc=4096:");
    }

    public void Dispose()
    {
        CloseIdleClients();
        Process.Dispose();
        _disk.Dispose();
    }

    private string[] ChooseLauncher() => _resource switch
    {
        ShortResource.LogSpace => ["sh", "-c", "exec \"$@\" 2>>\"$0\"", LogFile],
        ShortResource.Threads => RunAsNobodyCommand,
        _ => ["prlimit", $"--nofile={MaxDescriptors}"],
    };

    private void SetLimit(string limit)
    {
        Assert.True(Process.IsRunning, "The node has ended.");
        string[] asOwner = _resource == ShortResource.Threads ? RunAsNobodyCommand : [];
        ExternalProgram.Run("env", [.. asOwner, "prlimit", $"--pid={Process.ProcessId}", limit]).EnsureSuccess();
    }

    private void FillLastPageOfLog() =>
        Assert.Throws<IOException>(() => File.AppendAllText(LogFile, new string(' ', 1 << 20)));

    private void TakeAllDescriptors()
    {
        for (var i = 0; i < MaxDescriptors / 2; i++)
        {
            Connect(Process.Port);
            Connect(Ports["registry"]);
        }

        Process.AwaitOutput("file descriptors are in use");
    }

    private void BeginLargeRequests()
    {
        var requestPrefix = new byte[16];
        const int RequestBytes = 1 << 20;
        BinaryPrimitives.WriteInt32BigEndian(requestPrefix, 2 * RequestBytes);
        for (var i = 0; i < HeapBytes / RequestBytes; i++)
        {
            Connect(Process.Port).Send(requestPrefix);
        }
    }

    private Socket Connect(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            LingerState = new LingerOption(true, 0),
        };
        _idleClients.Add(socket);
        socket.Connect(IPAddress.Loopback, port);
        return socket;
    }

    private void CloseIdleClients()
    {
        _idleClients.ForEach(socket => socket.Dispose());
        _idleClients.Clear();
    }
}
