using Milena.Support;

namespace Milena.Compatibility.Tests.Differential.Workloads;

/// <summary>
/// A node that runs all services that read topics. It writes the workloads of a seed on first use.
/// </summary>
public sealed class WorkloadNode : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-workloads-");
    private readonly Dictionary<int, WrittenTopic[]> _topics = [];

    public WorkloadNode() => Process = StartNode(
        "--rest-listen", Rest, "--connect-listen", Connect, "--sql-listen", FreeAddress(), "--postgres-listen",
        Postgres);

    public NodeProcess Process { get; }

    public string Rest { get; } = FreeAddress();

    public string Connect { get; } = FreeAddress();

    public string Postgres { get; } = FreeAddress();

    /// <summary>Returns one topic of each shape, and writes them on the first call for the seed.</summary>
    public WrittenTopic[] Topics(int seed)
    {
        if (!_topics.TryGetValue(seed, out var topics))
        {
            topics = [.. Enum.GetValues<Shape>().Select(shape => Write(new Workload(shape, seed)))];
            _topics[seed] = topics;
        }

        return topics;
    }

    public string NewFolder() => _folder.CreateSubdirectory(Path.GetRandomFileName()).FullName;

    /// <summary>Starts the single node of a new cluster, with a tiered storage of its own.</summary>
    public NodeProcess StartNode(params string[] arguments) =>
        new NodeProcess().Start([.. WrittenTopic.NodeArguments(NewFolder()), .. arguments]);

    public void Dispose()
    {
        Process.Dispose();
        _folder.Delete(recursive: true);
    }

    private WrittenTopic Write(Workload workload) => new(workload, Process.Port, Process.Data, hasTier: true);

    private static string FreeAddress() => $"127.0.0.1:{FreePorts.One()}";
}
