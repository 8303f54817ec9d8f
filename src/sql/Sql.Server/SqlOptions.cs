using Milena.Http;
using Milena.Platform;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;
using Milena.Streams;

namespace Milena.Sql.Server;

/// <summary>
/// The SQL options of a node. Each option names the corresponding ksqlDB setting in parentheses and, unless noted
/// otherwise, has ksqlDB's default.
/// </summary>
public sealed record SqlOptions
{
    /// <summary>The <see cref="CommandTopic"/> of the default <see cref="ServiceId"/>.</summary>
    public const string DefaultCommandTopic = "_confluent-ksql-default__command_topic";

    /// <summary>
    /// Nodes with the same id run the same statements. The id is part of the names of their topics and groups
    /// (<c>ksql.service.id</c>).
    /// </summary>
    public string ServiceId { get; init; } = "default_";

    /// <summary>
    /// How long a request waits until its statement is carried out (<c>ksql.server.command.response.timeout.ms</c>).
    /// </summary>
    public TimeSpan ResponseTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The pause before a query that has failed starts again (<c>ksql.query.retry.backoff.initial.ms</c>). It doubles
    /// each time.
    /// </summary>
    public TimeSpan MinRetryBackoff { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The longest pause before a failed query starts again (<c>ksql.query.retry.backoff.max.ms</c>).
    /// </summary>
    public TimeSpan MaxRetryBackoff { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>
    /// Replicas of the command topic; null for one per broker, up to 3 (<c>ksql.internal.topic.replicas</c>, which is 1
    /// in ksqlDB).
    /// </summary>
    public int? InternalReplicas { get; init; }

    /// <summary>
    /// The address at which others reach this server, if it is not the listen address
    /// (<c>ksql.advertised.listener</c>). Nodes identify each other by it.
    /// </summary>
    public Uri? AdvertisedAddress { get; init; }

    /// <summary>A permanent name for this server, unique within its service id; null for no name.</summary>
    /// <remarks>
    /// A server that restarts with the same name fences its old group members and transactions, which would otherwise
    /// delay queries.
    /// </remarks>
    public string? NodeName { get; init; }

    /// <summary>
    /// The maximum number of concurrent push queries (<c>ksql.max.push.queries</c>). Each reads its topics separately.
    /// </summary>
    public int MaxReaders { get; init; } = 100;

    /// <summary>
    /// The size of the cache of decoded columns for pull queries (<c>ksql.query.pull.cache.max.bytes</c>, a Milena
    /// extension). Null means one eighth of the services' memory budget, and 0 disables the cache.
    /// </summary>
    public long? MaxColumnCacheBytes { get; init; }

    /// <summary>The Kafka Connect worker that handles connector statements (<c>ksql.connect.url</c>).</summary>
    public Uri ConnectUrl { get; init; } = new("http://localhost:8083");

    /// <summary>The timeout for requests to the Connect worker (<c>ksql.connect.request.timeout.ms</c>).</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Sends the requests to a Connect worker that requires a login. Disposed with the server; null for plain requests.
    /// </summary>
    public HttpMessageHandler? ConnectHandler { get; init; }

    /// <summary>
    /// Creates a handler that calls the Connect worker as a user, who then owns the connectors that statements create.
    /// Null if the worker takes only <see cref="ConnectHandler"/>.
    /// </summary>
    public Func<Requester, HttpMessageHandler?>? CreateUserConnectHandler { get; init; }

    /// <summary>
    /// Returns a user's permissions. If it is set, a persistent query runs only while its owner may use its topics, and
    /// errors that may quote records reach only readers of these topics.
    /// </summary>
    public Func<Requester, HttpCaller>? GetUserPermissions { get; init; }

    /// <summary>Stands in for the owner of a query that has none; null to let it wait.</summary>
    public Requester? DefaultOwner { get; init; }

    /// <summary>
    /// Creates the handler for requests to other nodes. Needed if the system does not trust their certificates.
    /// </summary>
    public Func<HttpMessageHandler>? NodesHandler { get; init; }

    /// <summary>
    /// A file with the statements that the server runs instead of statements from users (<c>ksql.queries.file</c>).
    /// </summary>
    public string? QueriesFile { get; init; }

    /// <summary>The id of the newest fork after which the queries of <see cref="QueriesFile"/> may continue.</summary>
    internal long AcceptedForkId { get; init; }

    /// <summary>The log ids of restored topics with which those queries may continue.</summary>
    internal IReadOnlyList<string> AcceptedLogIds { get; init; } = [];

    /// <summary>
    /// The directory that keeps the state of queries while the server is stopped (<c>ksql.streams.state.dir</c>); null
    /// for none.
    /// </summary>
    public string? StateDirectory { get; init; }

    /// <summary>
    /// Opens a disk in the given folder, which is in <see cref="StateDirectory"/>, for the state that exceeds
    /// <see cref="MaxStateBytes"/>. If this, its result or that directory is null, all state must fit in memory.
    /// </summary>
    public Func<string, IStateDisk?>? OpenDisk { get; init; }

    /// <summary>
    /// The memory for the state of all queries, views and copies of tables (<c>ksql.state.memory.bytes</c>, a Milena
    /// extension). Null means a third of the services' memory budget.
    /// </summary>
    public long? MaxStateBytes { get; init; }

    /// <summary>The memory and the disk that all state of this node shares; null without a disk.</summary>
    internal StateMemory? SharedState { get; init; }

    /// <summary>The budget from which statements and queries reserve their memory.</summary>
    internal ServiceMemory Memory { get; init; } = ServiceMemory.OfProcess;

    /// <summary>
    /// The folder with the assemblies of user-defined functions (<c>ksql.extension.dir</c>). Null for the folder
    /// <c>ext</c> beside the program.
    /// </summary>
    public string? ExtensionFolder { get; init; }

    /// <summary>Whether user-defined functions are loaded (<c>ksql.udfs.enabled</c>).</summary>
    public bool HasExtensions { get; init; } = true;

    /// <summary>The server's settings, by their ksqlDB names. They are the defaults for every statement.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Returns the number that is appended to new query IDs to keep them unique across mirrored clusters; null if the
    /// cluster has never had a mirror.
    /// </summary>
    public Func<int?> IdentitySlot { get; init; } = () => null;

    /// <summary>
    /// Registers a callback for changes to topic settings. The callback receives the topic's name, or null if the
    /// broker defaults changed, and must return quickly.
    /// </summary>
    public Action<Action<string?>> ObserveTopicSettings { get; init; } = _ => { };

    /// <summary>
    /// Whether <see cref="ObserveTopicSettings"/> reports every change. Otherwise the server polls the settings of the
    /// topics in its column cache.
    /// </summary>
    public bool ReportsTopicSettings { get; init; }

    /// <summary>
    /// Given a consumer group, returns the reason why the cluster currently cannot report its members; null if there is
    /// no problem.
    /// </summary>
    public Func<string, string?> FindCoordinatorProblem { get; init; } = _ => null;

    /// <summary>
    /// The secret that other nodes must present if clients have to log in; otherwise null. They read it from the
    /// queries' consumer groups, together with this node's address.
    /// </summary>
    internal string? NodeSecret { get; init; }

    /// <summary>Whether the nodes are served over TLS.</summary>
    internal bool HasTls { get; init; }

    /// <summary>How long a request to another node may take. A slower node counts as unresponsive.</summary>
    internal TimeSpan NodeRequestTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Reads the processing log options; null if <see cref="Settings"/> does not enable the log.</summary>
    /// <exception cref="FormatException">A value is of the wrong kind.</exception>
    internal ProcessingLogOptions? ReadProcessingLog()
    {
        var log = ProcessingLogOptions.Of(Settings, ServiceId);
        return log is null ? null : log with { HasCauses = log.HasRows || GetUserPermissions is null };
    }

    /// <returns>Null without a disk.</returns>
    internal StateMemory? OpenSharedState()
    {
        if (OpenDisk is null || StateDirectory is null)
        {
            return null;
        }

        var folder = Path.Combine(StateDirectory, "spilled");
        if (!StateFolder.IsWritable(folder) || OpenDisk(folder) is not { } disk)
        {
            return null;
        }

        return new StateMemory(disk, MaxStateBytes ?? Memory.MaxBytes / 3)
        {
            FreeSpace = new FreeSpaceCheck(folder, TimeProvider.System),
        };
    }

    /// <summary>The topic that stores all statements.</summary>
    public string CommandTopic => $"_confluent-ksql-{ServiceId}_command_topic";

    /// <summary>The consumer group of a persistent query.</summary>
    /// <remarks>
    /// The name matches ksqlDB's, so that a query taken over from ksqlDB continues from its committed offsets. A
    /// stateful query cannot continue, because ksqlDB encodes state differently. It gets a separate group with the
    /// suffix <c>_anew</c> and rebuilds its state.
    /// </remarks>
    internal string GroupOf(Plan plan)
    {
        var isStatefulTakeover = plan is { Begins: null, Topology.Stores.Count: > 0 };
        var suffix = isStatefulTakeover ? "_anew" : "";
        return GetKsqlGroup(plan) + suffix;
    }

    /// <summary>The group that ksqlDB used for the query, if the query was taken over.</summary>
    internal string GetKsqlGroup(Plan plan) => $"_confluent-ksql-{ServiceId}query_{plan.Group}";

    /// <summary>Checks the name of a setting in a server's configuration.</summary>
    /// <returns>A warning; null if the setting has an effect.</returns>
    public static string? CheckKey(string name) => KnownSettings.Server.Check(name);

    /// <param name="settings">
    /// The settings, by their ksqlDB names. Kafka Streams settings have the prefix <c>ksql.streams.</c>.
    /// </param>
    /// <exception cref="FormatException">A value is of the wrong kind.</exception>
    public static SqlOptions Of(IReadOnlyDictionary<string, string> settings)
    {
        var defaults = new SqlOptions();
        var isColumnCacheOff = settings.GetValueOrDefault(KnownSettings.ColumnCache) == "0";
        var options = new SqlOptions
        {
            ServiceId = settings.GetValueOrDefault("ksql.service.id") ?? defaults.ServiceId,
            ResponseTimeout = ReadDuration("ksql.server.command.response.timeout.ms", defaults.ResponseTimeout),
            MinRetryBackoff = ReadDuration("ksql.query.retry.backoff.initial.ms", defaults.MinRetryBackoff),
            MaxRetryBackoff = ReadDuration("ksql.query.retry.backoff.max.ms", defaults.MaxRetryBackoff),
            InternalReplicas = (int?)ReadPositiveNumber("ksql.internal.topic.replicas"),
            MaxReaders = (int?)ReadPositiveNumber("ksql.max.push.queries") ?? defaults.MaxReaders,
            MaxColumnCacheBytes = isColumnCacheOff ? 0 : ReadPositiveNumber(KnownSettings.ColumnCache),
            MaxStateBytes = ReadPositiveNumber(KnownSettings.StateMemory),
            ConnectUrl = ReadUrl("ksql.connect.url") ?? defaults.ConnectUrl,
            ConnectTimeout = ReadDuration("ksql.connect.request.timeout.ms", defaults.ConnectTimeout),
            AdvertisedAddress = ReadUrl("ksql.advertised.listener"),
            QueriesFile = ReadQueriesFilePath(),
            AcceptedForkId = ReadPositiveNumber(KnownSettings.AcceptedFork) ?? 0,
            AcceptedLogIds = settings.GetValueOrDefault(KnownSettings.AcceptedTopics)
                ?.Split(',', StringSplitOptions.TrimEntries) ?? [],
            StateDirectory = settings.GetValueOrDefault("ksql.streams.state.dir"),
            ExtensionFolder = settings.GetValueOrDefault("ksql.extension.dir"),
            HasExtensions = !"false".Equals(
                settings.GetValueOrDefault("ksql.udfs.enabled"), StringComparison.OrdinalIgnoreCase),
            // Omit secrets, because these settings are written to the command topic with each statement.
            Settings = settings.Where(setting => !IsPrivateToNode(setting.Key, setting.Value)).ToDictionary(),
        };
        // Refuse wrong values before the node starts.
        _ = options.ReadProcessingLog();
        return options;

        string? ReadQueriesFilePath()
        {
            var file = settings.GetValueOrDefault("ksql.queries.file");
            if (file is not null && !File.Exists(file))
            {
                throw new FormatException($"'{file}' is no value for ksql.queries.file: there is no such file.");
            }

            return file;
        }

        Uri? ReadUrl(string name)
        {
            if (!settings.TryGetValue(name, out var text))
            {
                return null;
            }

            if (!Uri.TryCreate(text, UriKind.Absolute, out var url) || url.Host.Length == 0)
            {
                throw new FormatException(
                    $"'{Redactor.HideUserInfo(text)}' is no value for {name}: it takes a URL such as http://localhost:8083.");
            }

            return url;
        }

        TimeSpan ReadDuration(string name, TimeSpan defaultValue)
        {
            if (ReadPositiveNumber(name) is not { } ms)
            {
                return defaultValue;
            }

            // Timers and HTTP clients refuse a timeout of more than 24 days.
            return TimeSpan.FromMilliseconds(Math.Min(ms, int.MaxValue));
        }

        long? ReadPositiveNumber(string name)
        {
            if (!settings.TryGetValue(name, out var text))
            {
                return null;
            }

            if (!long.TryParse(text, System.Globalization.CultureInfo.InvariantCulture, out var number) || number <= 0)
            {
                throw new FormatException($"'{text}' is no value for {name}: it takes a whole number above 0.");
            }

            return number;
        }
    }

    /// <summary>Whether a setting is a secret or the address of another service, which only this node needs.</summary>
    private static bool IsPrivateToNode(string name, string value) => Redactor.IsSecret(name, value)
        || name.EndsWith("connect.url", StringComparison.OrdinalIgnoreCase)
        || name.EndsWith("registry.url", StringComparison.OrdinalIgnoreCase);
}
