using Milena.Host.Configuration;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>A broker's machine with its disks. It starts a new broker process whenever one has ended.</summary>
internal sealed class SimulatedNode
{
    private const ushort QuorumPort = 4054;

    /// <summary>How long a process that has ended by itself stays down.</summary>
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(3);

    private readonly SimulatedCluster _cluster;
    private readonly FaultyDisk[] _disks;
    private int _startCount;
    private int _operationsUntilInterruption;
    private Action? _interruption;

    public SimulatedNode(SimulatedCluster cluster, int id)
    {
        _cluster = cluster;
        Machine = new Machine(id);
        HostName = $"node-{id}";
        Configuration = BrokerSettings.CreateConfiguration(id, cluster.Options);
        var quorumEndpoint = new QuorumEndpoint("CONTROLLER", HostName, QuorumPort);
        AsVoter = new Voter(new ReplicaKey(id, Uuid.New(cluster.World.Random)), [quorumEndpoint]);
        _disks = [DataDisk, MetadataDisk];
        MetadataDisk.Fault = (_, _) => OnDiskOperation();
        DataDisk.Fault = (operation, _) => OnDataDiskOperation(operation);
    }

    public Machine Machine { get; }

    public int Id => Machine.Id;

    public string HostName { get; }

    public NodeConfiguration Configuration { get; }

    public Voter AsVoter { get; }

    public FaultyDisk DataDisk { get; } = new(DiskRules.Of("linux"));

    public FaultyDisk MetadataDisk { get; } = new(DiskRules.Of("linux"));

    /// <summary>The share of the writes to <see cref="DataDisk"/> that find no space.</summary>
    public double FailingWriteShare { get; set; }

    /// <summary>Stays true, because damage to a file that the broker seldom reads can remain.</summary>
    public bool WasDamaged { get; set; }

    /// <summary>Whether <see cref="DataDisk"/> was ever so full that it could take only a part of a write.</summary>
    public bool HasRunOutOfSpace { get; set; }

    public bool IsDiskFull => DataDisk.CapacityBytes < long.MaxValue || FailingWriteShare > 0;

    /// <summary>Null while the node is down.</summary>
    public SimulatedProcess? Process { get; private set; }

    /// <summary>Null while the node is down, and until the process has opened its disks.</summary>
    public SimulatedBroker? Broker { get; private set; }

    public void StartProcess()
    {
        Machine.RestorePower();
        _startCount++;
        var process = new SimulatedProcess(_cluster.World.Loop, Machine, $"broker-{Id}.{_startCount}");
        Process = process;
        process.Spawn(() => RunBrokerAsync(process));
    }

    public LogDirectory OpenDataDirectory(LogEnvironment environment)
    {
        if (!LogDirectory.TryOpen(
            BrokerSettings.DataPath, SimulatedCluster.ClusterId, Id, environment, out var opened, out var problem))
        {
            throw new IOException(problem);
        }

        return opened!;
    }

    /// <summary>Ends the process at once. What it has written stays in the page cache.</summary>
    public void KillProcess(TimeSpan downtime)
    {
        if (Process is not { } process)
        {
            return;
        }

        Process = null;
        Broker = null;
        _interruption = null;
        process.Kill();
        _cluster.World.Post(downtime, () =>
        {
            Array.ForEach(_disks, disk => disk.ForgetProcess());
            StartProcess();
        });
    }

    /// <summary>Ends the process, and loses a random part of the writes that were not synced.</summary>
    public void CutPower(TimeSpan downtime)
    {
        if (Process is null)
        {
            return;
        }

        Machine.CutPower();
        KillProcess(downtime);

        // In a step of its own, because the process may be in the middle of a disk operation.
        _cluster.World.Post(() => Array.ForEach(_disks, disk => disk.Crash(_cluster.World.Random)));
    }

    /// <summary>Runs an action in place of a coming disk operation, and so within a step of the broker.</summary>
    /// <param name="interruption">Null cancels the earlier one.</param>
    public void InterruptDiskOperation(int operationsBefore, Action? interruption)
    {
        _operationsUntilInterruption = operationsBefore;
        _interruption = interruption;
    }

    /// <summary>The broker has decided to end. Only a full disk is a good reason.</summary>
    public void EndProcess(SimulatedProcess process, string reason)
    {
        if (process != Process)
        {
            return;
        }

        if (!IsDiskFull)
        {
            process.Fail($"The broker has ended by itself: {reason}");
        }

        process.Log($"Ends: {reason}");
        KillProcess(RestartDelay);
    }

    private async Task RunBrokerAsync(SimulatedProcess process)
    {
        try
        {
            var broker = new SimulatedBroker(_cluster, this, process);
            if (process.IsAlive)
            {
                Broker = broker;
                await broker.StartAsync();
            }
        }
        catch (Exception error) when (error.GetBaseException() is IOException)
        {
            EndProcess(process, $"It cannot start: {error}");
        }
    }

    private void OnDataDiskOperation(DiskOperation operation)
    {
        OnDiskOperation();
        if (operation == DiskOperation.Write && _cluster.World.Random.Chance(FailingWriteShare))
        {
            throw DiskErrors.NoSpace();
        }
    }

    private void OnDiskOperation()
    {
        var current = _cluster.World.Loop.CurrentProcess;
        if (current == Process && _interruption is { } interruption)
        {
            _operationsUntilInterruption--;
            if (_operationsUntilInterruption < 0)
            {
                interruption();
            }
        }

        // A process that was killed within this step must change nothing more.
        if (!current.IsAlive)
        {
            throw new IOException("The process has ended.");
        }
    }
}
