using System.Globalization;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Faults.Nodes;

/// <summary>
/// A cluster of real processes on this machine, three or more, with replication factor 3 and min ISR 2 unless a topic
/// says otherwise.
/// </summary>
public sealed class RealCluster : IDisposable
{
    /// <summary>The number of replicas per partition.</summary>
    public const int Replicas = 3;

    private const int CreateTimeoutMs = 20_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);

    private readonly NodeProcess[] _nodes;
    private readonly int[] _clusterPorts;
    private readonly int[]? _registryPorts;
    private readonly int[]? _healthPorts;
    private readonly SmallDisk[]? _disks;
    private readonly string[] _settings;

    /// <param name="count">How many nodes; their ids are from 1.</param>
    /// <param name="network">The nodes' own network; null: they share the machine's loopback.</param>
    /// <param name="disks">
    /// For each node one that holds its second log directory; null: each has one log directory.
    /// </param>
    /// <param name="clocks">Each node's wall clock; null: all have the machine's.</param>
    /// <param name="onLine">Takes each line that a node prints, with its id.</param>
    /// <param name="settings">KEY=VALUE, for all nodes.</param>
    /// <param name="from">The program of another build, as which they begin.</param>
    /// <param name="registries">Whether each node serves the schema registry.</param>
    /// <param name="health">Whether each node serves its health.</param>
    /// <param name="powerCutDisks">
    /// For each node one that holds its log directories; null: they lie on the machine's disk.
    /// </param>
    public RealCluster(
        int count = Replicas,
        NodeNetwork? network = null,
        SmallDisk[]? disks = null,
        WallClock[]? clocks = null,
        Action<int, string>? onLine = null,
        IReadOnlyList<string>? settings = null,
        string? from = null,
        bool registries = false,
        bool health = false,
        IReadOnlyList<PowerCutDisk>? powerCutDisks = null)
    {
        PowerCutDisks = powerCutDisks;
        Ids = [.. Enumerable.Range(1, count)];
        Network = network;
        _disks = disks;
        Clocks = clocks;
        _clusterPorts = [.. Ids.Select(_ => FreePorts.InARow(2))];
        _registryPorts = registries ? [.. Ids.Select(_ => FreePorts.One())] : null;
        _healthPorts = health ? [.. Ids.Select(_ => FreePorts.One())] : null;
        _settings = [.. (settings ?? []).SelectMany(setting => new[] { "--set", setting })];
        _nodes = [.. Ids.Select(id => new NodeProcess(powerCutDisks?[id - 1].Folder, port: FreePorts.InARow(1))
        {
            Host = network?.HostOf(id) ?? "127.0.0.1",
            Launcher = [.. network?.LauncherOf(id) ?? [], .. clocks?[id - 1].Launcher ?? []],
            Variables = { ["MILENA_ALLOW_OPEN_LISTENERS"] = network is null ? "false" : "true" },
            Timeout = Timeout,
            OnLine = line => onLine?.Invoke(id, line),
            Executable = from ?? NodeProcess.Program,
        })];
        Client = new ClusterClient(_nodes);
    }

    public IReadOnlyList<int> Ids { get; }

    public IReadOnlyList<NodeProcess> Nodes => _nodes;

    public ClusterClient Client { get; }

    public NodeNetwork? Network { get; }

    public IReadOnlyList<WallClock>? Clocks { get; }

    public IReadOnlyList<SmallDisk>? Disks => _disks;

    public IReadOnlyList<PowerCutDisk>? PowerCutDisks { get; }

    /// <summary>Where clients find it: all nodes.</summary>
    public string Bootstrap => string.Join(',', _nodes.Select(node => node.Address));

    /// <summary>Starts all of them at once and waits until each takes clients.</summary>
    public RealCluster Start()
    {
        Task.WhenAll(Ids.Select(id => Task.Run(() => Start(id)))).GetAwaiter().GetResult();
        return this;
    }

    /// <param name="id">A node's id, from 1.</param>
    public void Start(int id) => Node(id).Start(BuildNodeArguments(id));

    /// <summary>Starts a node, and ends it after some time, whether it takes clients by then or not.</summary>
    /// <param name="inOrder">True to send SIGTERM, or false to send SIGKILL.</param>
    public void StartAndEnd(int id, TimeSpan after, bool inOrder) =>
        Node(id).StartAndEnd(after, inOrder ? "TERM" : "KILL", BuildNodeArguments(id));

    public NodeProcess Node(int id) => _nodes[id - 1];

    /// <summary>The address of a node's schema registry, without a slash at the end.</summary>
    /// <exception cref="InvalidOperationException">The cluster was made without registries.</exception>
    public string RegistryOf(int id) =>
        $"http://{RegistryAddress(id) ?? throw new InvalidOperationException("No node serves a schema registry.")}";

    /// <summary>Returns a node's two log directories. The second is on its small disk, if it has one.</summary>
    public IReadOnlyList<string> LogDirectoriesOf(int id) =>
        [Path.Combine(Node(id).Data, "first"), Path.Combine(_disks?[id - 1].Folder ?? Node(id).Data, "data")];

    /// <summary>The folder that holds a node's replica of a partition.</summary>
    /// <exception cref="InvalidDataException">There is none.</exception>
    public string FolderOf(int id, string topic, int partition) => LogDirectoriesOf(id)
        .Select(
            directory => Path.Combine(directory, string.Create(CultureInfo.InvariantCulture, $"{topic}-{partition}")))
        .FirstOrDefault(Directory.Exists) ?? throw new InvalidDataException(
            $"Node {id} has no folder of partition {partition}.");

    /// <summary>The node that said last that it leads the metadata quorum, among those that run.</summary>
    public int Controller() => Ids.MaxBy(id => Node(id).IsRunning ? LastEpochLed(Node(id).Output) : -1);

    /// <summary>Creates a topic, once a controller and enough brokers are available.</summary>
    /// <exception cref="InvalidOperationException">The cluster refused.</exception>
    public void CreateTopic(string name, int partitions) =>
        CreateTopic(new() { Name = name, NumPartitions = partitions, ReplicationFactor = Replicas });

    /// <inheritdoc cref="CreateTopic(string, int)"/>
    public void CreateTopic(string name, int partitions, IReadOnlyDictionary<string, string> settings) =>
        CreateTopic(new()
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = Replicas,
            Configs =
            [
                .. settings.Select(
                    setting =>
                        new CreateTopicsRequest.CreatableTopicConfig { Name = setting.Key, Value = setting.Value }),
            ],
        });

    /// <summary>Makes a topic of one partition on certain nodes, which may be down.</summary>
    /// <param name="replicas">The first of them is to lead it.</param>
    /// <param name="minInSync">How many of them must have a record before it is acknowledged.</param>
    /// <exception cref="InvalidOperationException">The cluster refused.</exception>
    public void CreateTopic(string name, IReadOnlyList<int> replicas, int minInSync) => CreateTopic(new()
    {
        Name = name,
        NumPartitions = -1,
        ReplicationFactor = -1,
        Assignments = [new() { BrokerIds = [.. replicas] }],
        Configs = [new() { Name = "min.insync.replicas", Value = $"{minInSync}" }],
    });

    private void CreateTopic(CreateTopicsRequest.CreatableTopic topic)
    {
        var name = topic.Name;
        var request = new CreateTopicsRequest { TimeoutMs = CreateTimeoutMs, Topics = [topic] };
        CreateTopicsResponse.CreatableTopicResult? result = null;
        Wait.Until(
            () =>
            {
                result = Client.RequestAny<CreateTopicsResponse>(ApiKey.CreateTopics, 7, request).Topics[0];
                // On a busy machine, a broker that has just started can be fenced for a moment.
                var lacksBrokers = result.ErrorCode == ErrorCode.InvalidReplicationFactor;
                return !lacksBrokers && !IsControllerUnavailable(result.ErrorCode);
            },
            Timeout,
            () => $"the topic {name} is created; the last response: {result?.ErrorCode} {result?.ErrorMessage}");
        // The topic already exists if an earlier attempt succeeded but its response was lost.
        var error = result!.ErrorCode;
        if (error is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
        {
            throw new InvalidOperationException($"The topic {name} cannot be created: {error} {result.ErrorMessage}");
        }
    }

    /// <summary>Deletes a topic by name, retrying while no controller is available.</summary>
    /// <exception cref="InvalidOperationException">The cluster refused.</exception>
    public void DeleteTopic(string name) => DeleteTopic(new DeleteTopicsRequest.DeleteTopicState { Name = name }, name);

    /// <summary>Deletes a topic by ID, so that a retry can't delete a newer topic with the same name.</summary>
    /// <exception cref="InvalidOperationException">The cluster refused.</exception>
    public void DeleteTopic(Guid id) => DeleteTopic(new DeleteTopicsRequest.DeleteTopicState { TopicId = id }, $"{id}");

    private void DeleteTopic(DeleteTopicsRequest.DeleteTopicState topic, string name)
    {
        var request = new DeleteTopicsRequest { TimeoutMs = CreateTimeoutMs, Topics = [topic] };
        var error = ErrorCode.None;
        Wait.Until(
            () =>
            {
                error = Client.RequestAny<DeleteTopicsResponse>(ApiKey.DeleteTopics, 6, request).Responses[0].ErrorCode;
                return !IsControllerUnavailable(error);
            },
            Timeout,
            () => $"the topic {name} is deleted; the last response: {error}");
        // The topic is unknown if an earlier attempt succeeded but its response was lost.
        if (error is not (ErrorCode.None or ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId))
        {
            throw new InvalidOperationException($"The topic {name} cannot be deleted: {error}");
        }
    }

    /// <summary>The topic's partitions, in order, as some node that responds sees them.</summary>
    public List<MetadataResponse.MetadataResponsePartition> Describe(string topic) =>
        SortPartitions(
            Client.RequestAny<MetadataResponse>(
                ApiKey.Metadata,
                12,
                new MetadataRequest { Topics = [new() { Name = topic }], AllowAutoTopicCreation = false }));

    public List<MetadataResponse.MetadataResponseTopic> DescribeAll() =>
        Client.RequestAny<MetadataResponse>(ApiKey.Metadata, 12, new MetadataRequest { Topics = null }).Topics;

    /// <summary>
    /// Makes a node the preferred leader of those of the partitions that it has a replica of, and elects it.
    /// </summary>
    /// <returns>Whether it has led each of them within the time. It cannot while it is out of sync.</returns>
    public bool TryLead(int id, IReadOnlyList<TopicPartition> partitions, TimeSpan timeout)
    {
        var left = partitions.ToList();
        return Wait.TryUntil(
            () =>
            {
                left.RemoveAll(LeadsOrIsElected);
                return left.Count == 0;
            },
            timeout);

        bool LeadsOrIsElected(TopicPartition partition)
        {
            if (Describe(partition.Topic).ElementAtOrDefault(partition.Partition) is not { } state)
            {
                return false;
            }

            if (state.LeaderId == id || !state.ReplicaNodes.Contains(id))
            {
                return true;
            }

            if (state.ReplicaNodes[0] != id)
            {
                List<int> replicas = [id, .. state.ReplicaNodes.Except([id])];
                Reassign(
                    partition.Topic, new Dictionary<int, IReadOnlyList<int>?> { [partition.Partition] = replicas });
            }

            Client.RequestAny<ElectLeadersResponse>(ApiKey.ElectLeaders, 2, new ElectLeadersRequest
            {
                TimeoutMs = CreateTimeoutMs,
                TopicPartitions = [new() { Topic = partition.Topic, Partitions = [partition.Partition] }],
            });
            return false;
        }
    }

    /// <summary>
    /// The sum of a node's samples of a metric; null where the node does not serve its health or does not respond.
    /// </summary>
    public double? GaugeOf(int id, string name)
    {
        if (_healthPorts is null)
        {
            return null;
        }

        try
        {
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            var page = http.GetStringAsync(new Uri($"http://{Node(id).Host}:{_healthPorts[id - 1]}/metrics"))
                .GetAwaiter()
                .GetResult();
            return page.Split('\n').Where(line => line.StartsWith(name, StringComparison.Ordinal))
                .Sum(line => double.Parse(line[line.LastIndexOf(' ')..], CultureInfo.InvariantCulture));
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>
    /// All nodes must report full ISRs and the same leaders: a node that was paused has stale metadata for a while.
    /// </summary>
    /// <exception cref="TimeoutException">They do not; the message has what each says.</exception>
    public void WaitUntilAllInSync(string topic) => Wait.Until(
        () =>
        {
            var states = Ids.Select(id => StateAt(id, topic)).ToList();
            return states.TrueForAll(state => state.InSync && state.Leaders == states[0].Leaders);
        },
        Timeout,
        () => $"all replicas of {topic} are in sync; the nodes say: {string.Join(" | ", Ids.Select(id => StateAt(id, topic).Leaders))}");

    /// <summary>
    /// Reassigns partitions to other replicas, replacing any reassignment of them that is in progress.
    /// </summary>
    /// <param name="replicas">By partition; null: what is under way is cancelled.</param>
    /// <exception cref="InvalidOperationException">The cluster refused.</exception>
    public void Reassign(string topic, IReadOnlyDictionary<int, IReadOnlyList<int>?> replicas)
    {
        var request = new AlterPartitionReassignmentsRequest
        {
            TimeoutMs = CreateTimeoutMs,
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions = [.. replicas.Select(replica => CreateReassignment(replica.Key, replica.Value))],
                },
            ],
        };
        List<ErrorCode> errors = [];
        Wait.Until(
            () =>
            {
                errors = ErrorsOf(
                    Client.RequestAny<AlterPartitionReassignmentsResponse>(
                        ApiKey.AlterPartitionReassignments, 0, request));
                return !errors.Exists(IsControllerUnavailable);
            },
            Timeout,
            () => $"partitions of {topic} are reassigned; the last response: {string.Join(", ", errors)}");
        // A reassignment may complete before its cancellation arrives.
        var unexpectedError = errors.Find(error => error is not (ErrorCode.None or ErrorCode.NoReassignmentInProgress));
        if (unexpectedError != ErrorCode.None)
        {
            throw new InvalidOperationException($"Partitions of {topic} cannot be reassigned: {unexpectedError}");
        }

        static AlterPartitionReassignmentsRequest.ReassignablePartition CreateReassignment(
            int partition, IReadOnlyList<int>? ids) => new()
            {
                PartitionIndex = partition,
                Replicas = ids is null ? null : [.. ids],
            };

        static List<ErrorCode> ErrorsOf(AlterPartitionReassignmentsResponse response) =>
            [response.ErrorCode,
                .. response.Responses.SelectMany(topicResponse => topicResponse.Partitions)
                    .Select(partitionResponse => partitionResponse.ErrorCode)];
    }

    /// <summary>
    /// Moves each replica of a node to the node's other log directory, the groups' offsets among them. A node that does
    /// not respond moves nothing.
    /// </summary>
    /// <exception cref="TimeoutException">Some do not arrive.</exception>
    public void MoveLogs(int id)
    {
        var before = ListReplicaLocations(id);
        var left = before;
        Wait.Until(
            () =>
            {
                left = [.. ListReplicaLocations(id).Intersect(before)];
                return left.Count == 0 || !TryMove();
            },
            Timeout,
            () => $"node {id} has moved its replicas; left: {string.Join(", ", left)}");

        // Repeating the request doesn't restart a move that's in progress.
        bool TryMove() =>
            Client.TryRequest<AlterReplicaLogDirsResponse>(
                id, ApiKey.AlterReplicaLogDirs, 2, new AlterReplicaLogDirsRequest
                {
                    Dirs = [.. left.GroupBy(entry => LogDirectoriesOf(id).First(path => path != entry.Directory))
                        .Select(target => new AlterReplicaLogDirsRequest.AlterReplicaLogDir
                    {
                        Path = target.Key,
                        Topics =
                        [
                            .. target.GroupBy(entry => entry.Topic).Select(
                                topic => new AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic
                                {
                                    Name = topic.Key, Partitions = [.. topic.Select(entry => entry.Partition)]
                                })
                        ],
                    })],
                }) is not null;
    }

    /// <summary>
    /// Returns a node's view of a topic: whether all replicas are in sync, and a semicolon-separated list of leaders.
    /// </summary>
    public (bool InSync, string Leaders) StateAt(int id, string topic)
    {
        var request = new MetadataRequest { Topics = [new() { Name = topic }], AllowAutoTopicCreation = false };
        if (Client.TryRequest<MetadataResponse>(id, ApiKey.Metadata, 12, request) is not { } response)
        {
            return (false, Node(id).IsRunning ? "no response" : "it does not run");
        }

        var partitions = SortPartitions(response);
        var leaders = partitions.Select(
            partition => $"{partition.PartitionIndex}: leader {partition.LeaderId} in epoch {partition.LeaderEpoch}, isr {string.Join(',', partition.IsrNodes.Order())}");
        var areAllInSync = partitions.Count > 0 && partitions.TrueForAll(IsInSync);
        return (areAllInSync, string.Join("; ", leaders));

        static bool IsInSync(MetadataResponse.MetadataResponsePartition partition) =>
            partition.IsrNodes.Count == Replicas && partition.ReplicaNodes.Count == Replicas && partition.LeaderId > 0;
    }

    public void Dispose()
    {
        foreach (var node in _nodes)
        {
            node.Dispose();
        }
    }

    private static bool IsControllerUnavailable(ErrorCode error) =>
        error is ErrorCode.NotController or ErrorCode.RequestTimedOut;

    private static List<MetadataResponse.MetadataResponsePartition> SortPartitions(MetadataResponse response) =>
        [.. response.Topics[0].Partitions.OrderBy(partition => partition.PartitionIndex)];

    /// <returns>In which log directory each replica of a node lies; nothing where the node does not respond.</returns>
    private List<(string Directory, string Topic, int Partition)> ListReplicaLocations(int id)
    {
        var request = new DescribeLogDirsRequest { Topics = null };
        var response = Client.TryRequest<DescribeLogDirsResponse>(id, ApiKey.DescribeLogDirs, 4, request);
        return
        [
            .. from directory in response?.Results ?? []
               from topic in directory.Topics
               from partition in topic.Partitions
               where !partition.IsFutureKey
               select (directory.LogDir, topic.Name, partition.PartitionIndex),
        ];
    }

    private string[] BuildNodeArguments(int id)
    {
        List<string> arguments =
        [
            "--node-id", $"{id}",
            "--data", string.Join(',', LogDirectoriesOf(id)),
            "--cluster-listen", ClusterAddress(id),
            "--join", string.Join(',', Ids.Select(ClusterAddress)),
            "--set", "default.replication.factor=3",
            "--set", "min.insync.replicas=2",
        ];
        if (RegistryAddress(id) is { } registry)
        {
            arguments.AddRange(["--registry-listen", registry]);
        }

        if (_healthPorts is not null)
        {
            arguments.AddRange(["--metrics-listen", $"{Node(id).Host}:{_healthPorts[id - 1]}"]);
        }

        return [.. arguments, .. _settings];
    }

    private string? RegistryAddress(int id) =>
        _registryPorts is null ? null : $"{Node(id).Host}:{_registryPorts[id - 1]}";

    private string ClusterAddress(int id) => $"{Node(id).Host}:{_clusterPorts[id - 1]}";

    private static int LastEpochLed(string output)
    {
        const string marker = "leads the metadata quorum in epoch ";
        var at = output.LastIndexOf(marker, StringComparison.Ordinal);
        return at < 0
            ? -1
            : int.Parse(
                string.Concat(output[(at + marker.Length)..].TakeWhile(char.IsAsciiDigit)),
                CultureInfo.InvariantCulture);
    }
}
