using System.Diagnostics;
using Milena.Bench.Raw;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>The processes of one system, on free loopback ports. Disposing kills them and deletes their data.</summary>
internal abstract class MeasuredCluster(string system, int nodes, CancellationToken cancellationToken) : IDisposable
{
    private const int QuotedLogCharacters = 1000;

    private static readonly TimeSpan DefaultDeletionDelay = TimeSpan.FromSeconds(60);

    private readonly List<RunningProgram> _programs = [];
    private int _createdTopics;

    public string SystemName => system;

    /// <summary>The client port of each node.</summary>
    public IReadOnlyList<int> Ports { get; } = ReservePorts(nodes);

    public string Bootstrap => string.Join(',', Ports.Select(FormatAddress));

    /// <summary>User and system time of all nodes.</summary>
    public double CpuSeconds => SumOverNodes(process => process.TotalProcessorTime.TotalSeconds);

    public double ResidentMebibytes => SumOverNodes(process => process.WorkingSet64) / (1 << 20);

    public double OpenFiles => SumOverNodes(process => process.HandleCount);

    protected string Folder { get; } = Directory.CreateTempSubdirectory($"bench-{system}-").FullName;

    /// <param name="node">Counts from 0.</param>
    public string GetDataFolder(int node) => Path.Combine(Folder, $"node-{node + 1}");

    /// <summary>Prepares the data folders before the first start. This step is excluded from the start time.</summary>
    public virtual void FormatStorage()
    {
    }

    /// <summary>Starts the processes, and does not wait for them.</summary>
    public void LaunchNodes()
    {
        for (var node = 0; node < Ports.Count; node++)
        {
            _programs.Add(new RunningProgram(BuildCommand(node)));
        }
    }

    public void StartNodes()
    {
        FormatStorage();
        LaunchNodes();
        WaitUntil(() => Ports.All(ServerProcess.Listens), "all nodes listen");
    }

    /// <summary>Kills the nodes like <c>kill -9</c>, and keeps their data.</summary>
    public void KillNodes()
    {
        _programs.ForEach(program => program.Dispose());
        _programs.Clear();
    }

    /// <exception cref="BenchException">A node has ended.</exception>
    public void EnsureRunning()
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (_programs.Find(program => program.HasExited) is { } ended)
        {
            var exitCode = ended.WaitForExit();
            var log = string.Concat(ended.Text.TakeLast(QuotedLogCharacters));
            throw new BenchException($"A node has ended with exit code {exitCode}. {log}", BenchException.Failed);
        }
    }

    /// <summary>Waits for a condition, unless a node ends or the user interrupts.</summary>
    public void WaitUntil(Func<bool> condition, string expected, TimeSpan extraTime = default)
    {
        Wait.Until(IsMet, Wait.Timeout + extraTime, () => expected);

        bool IsMet()
        {
            EnsureRunning();
            return condition();
        }
    }

    public void LeaveIdle(TimeSpan duration)
    {
        cancellationToken.WaitHandle.WaitOne(duration);
        EnsureRunning();
    }

    /// <summary>Writes dirty pages now, so that the next measurement does not pay for them.</summary>
    public void SyncDisk() => ExternalProgram.Run("sync", "-f", Folder).EnsureSuccess();

    /// <summary>Creates a topic with a replica on each node, and waits until its partitions are served.</summary>
    /// <param name="isDurable">Whether records are synced before they are acknowledged.</param>
    public LoadTopic CreateTopic(int partitions, bool isDurable = false)
    {
        _createdTopics++;
        var prefix = isDurable ? FloorServer.DurablePrefix : "load";
        return new LoadTopic(CreatePartitions($"{prefix}{_createdTopics}", partitions, isDurable), cancellationToken);
    }

    public void VerifyAndDeleteTopic(LoadTopic topic)
    {
        topic.VerifyOffsets();
        DeleteTopic(topic.Name);
        SyncDisk();
    }

    /// <summary>
    /// Waits until the brokers have removed a deleted topic's files. They do so in the background, which would disturb
    /// the next measurement.
    /// </summary>
    /// <param name="topicPattern">A topic's name, which may contain <c>*</c>.</param>
    public void WaitForFileDeletion(string topicPattern) => WaitUntil(
        () => !Directory.EnumerateDirectories(Folder, $"{topicPattern}-*", SearchOption.AllDirectories).Any(),
        $"the files of {topicPattern} are deleted",
        DefaultDeletionDelay);

    public void Dispose()
    {
        KillNodes();
        Directory.Delete(Folder, recursive: true);
    }

    protected static int[] ReservePorts(int count) => [.. Enumerable.Range(0, count).Select(_ => FreePorts.One())];

    protected static string FormatAddress(int port) => $"{LoadTarget.Host}:{port}";

    protected abstract ProcessStartInfo BuildCommand(int node);

    protected virtual IReadOnlyList<LoadTarget> CreatePartitions(string topic, int partitions, bool isDurable)
    {
        var admin = new ClusterAdmin(this);
        admin.CreateTopics([topic], partitions, isDurable);
        return admin.AwaitLeaders(topic, partitions);
    }

    protected virtual void DeleteTopic(string topic)
    {
        new ClusterAdmin(this).DeleteTopic(topic);
        WaitForFileDeletion(topic);
    }

    private double SumOverNodes(Func<Process, double> read)
    {
        EnsureRunning();
        return _programs.Sum(program =>
        {
            using var process = Process.GetProcessById(program.Id);
            return read(process);
        });
    }
}
