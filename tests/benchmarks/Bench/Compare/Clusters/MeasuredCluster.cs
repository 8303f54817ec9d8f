using System.Diagnostics;
using Milena.Bench.Raw;
using Milena.Model;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>The processes of one system, on free loopback ports. Disposing kills them and deletes their data.</summary>
internal abstract class MeasuredCluster(string system, int nodes, CancellationToken cancellationToken) : IDisposable
{
    private const int QuotedLogCharacters = 1000;

    private readonly List<RunningProgram> _programs = [];
    private int[] _tlsPorts = [];
    private int _createdTopics;

    /// <summary>The client port of each node.</summary>
    public IReadOnlyList<int> Ports { get; } = ReservePorts(nodes);

    public string Bootstrap => string.Join(',', Ports.Select(FormatAddress));

    /// <summary>User and system time of all nodes.</summary>
    public double CpuSeconds => SumOverNodes(process => process.TotalProcessorTime.TotalSeconds);

    /// <summary>The part of <see cref="CpuSeconds"/> that the JIT compilers have taken.</summary>
    public double CompilerCpuSeconds => SumOverNodes(process => ProcessCounters.ReadCompilerSeconds(process.Id));

    public double ResidentMebibytes => SumOverNodes(process => process.WorkingSet64) / (1 << 20);

    public double DiskBytesRead =>
        SumOverNodes(process => ProcessCounters.ReadIo(process.Id)[ProcessCounters.DiskBytesRead]);

    public double OpenFiles => SumOverNodes(process => process.HandleCount);

    protected string Folder { get; } = Directory.CreateTempSubdirectory($"bench-{system}-").FullName;

    private string KeyStoreFile => Path.Combine(Folder, "node.pem");

    /// <param name="node">Counts from 0.</param>
    public int GetProcessId(int node) => _programs[node].Id;

    /// <param name="node">Counts from 0.</param>
    public string GetDataFolder(int node) => Path.Combine(Folder, $"node-{node + 1}");

    /// <summary>Gives each node a second listener for clients, before its start. Replication does not use it.</summary>
    public virtual void AddTlsListeners()
    {
        using var authority = new TestCertificates();
        File.Copy(authority.IssueFile("node.pem", "CN=localhost"), KeyStoreFile);
        _tlsPorts = ReservePorts(Ports.Count);
    }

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
        AwaitListeners();
    }

    /// <summary>Makes the next read of these topics a first read, for a broker that verifies what it serves.</summary>
    public virtual void ForgetVerifiedBatches(IEnumerable<LoadTopic> topics)
    {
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
    public void WaitUntil(Func<bool> condition, string expected)
    {
        Wait.Until(IsMet, Wait.Timeout, () => expected);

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
    /// <param name="isDurable">Whether Kafka syncs records before it acknowledges them.</param>
    /// <param name="usesTls">Whether the topic's loads connect to the TLS listeners.</param>
    public LoadTopic CreateTopic(int partitions, bool isDurable = false, bool usesTls = false)
    {
        _createdTopics++;
        var targets = CreatePartitions($"load{_createdTopics}", partitions, isDurable);
        return new LoadTopic(usesTls ? [.. targets.Select(AddTlsPort)] : targets, cancellationToken);
    }

    /// <returns>The files with the topic's records, on all nodes.</returns>
    public IEnumerable<string> ListSegments(LoadTopic topic) =>
        Directory.EnumerateDirectories(Folder, $"{topic.Name}-*", SearchOption.AllDirectories)
            .SelectMany(partition => Directory.EnumerateFiles(partition, "*.log"));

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
        $"the files of {topicPattern} are deleted");

    public void Dispose()
    {
        KillNodes();
        Directory.Delete(Folder, recursive: true);
    }

    protected static int[] ReservePorts(int count) => [.. Enumerable.Range(0, count).Select(_ => FreePorts.One())];

    protected static string FormatAddress(int port) => $"{LoadTarget.Host}:{port}";

    protected abstract ProcessStartInfo BuildCommand(int node);

    /// <param name="others">More listeners, such as <c>CONTROLLER://127.0.0.1:9093</c>.</param>
    /// <returns>Each is KEY=VALUE.</returns>
    protected string[] BuildListenerSettings(int node, params string[] others)
    {
        var listeners = string.Join(',', [$"listeners=PLAINTEXT://{FormatAddress(Ports[node])}", .. others]);
        if (_tlsPorts.Length == 0)
        {
            return [listeners];
        }

        return
        [
            $"{listeners},SSL://{FormatAddress(_tlsPorts[node])}",
            "ssl.keystore.type=PEM",
            $"ssl.keystore.location={KeyStoreFile}",
        ];
    }

    /// <summary>Stops the nodes cleanly, so that they recover nothing. Waits until they serve the topics.</summary>
    protected void RestartNodes(IEnumerable<LoadTopic> topics)
    {
        _programs.ForEach(program => program.Stop());
        KillNodes();
        LaunchNodes();
        AwaitListeners();
        var partitions = topics.SelectMany(topic => topic.Partitions);
        WaitUntil(
            () => partitions.All(partition => partition.ReadState().ErrorCode == ErrorCode.None),
            "all partitions are served again");
    }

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

    private void AwaitListeners() =>
        WaitUntil(() => Ports.Concat(_tlsPorts).All(ServerProcess.Listens), "all nodes listen");

    private LoadTarget AddTlsPort(LoadTarget target) =>
        target with { TlsPort = _tlsPorts[Ports.ToList().IndexOf(target.Port)] };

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
