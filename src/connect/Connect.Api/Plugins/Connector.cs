using Microsoft.Extensions.Logging;
using Milena.Connect.Api.Databases;

namespace Milena.Connect.Api;

/// <summary>
/// Divides a job among tasks. It moves no records itself. Write a <see cref="SourceConnector"/> or a
/// <see cref="SinkConnector"/>.
/// </summary>
public abstract class Connector : IAsyncDisposable
{
    private protected Connector()
    {
    }

    /// <summary>The connector's version. By default, that of its assembly.</summary>
    public virtual string Version => GetType().Assembly.GetName().Version?.ToString(3) ?? "0";

    /// <summary>The connector's settings. The worker checks a configuration against them.</summary>
    public abstract ConfigDefinition Config { get; }

    /// <summary>
    /// The keys that the connector reads from <see cref="ConfigValues.Settings"/>, and that <see cref="Config"/> does
    /// not define. A star stands for any text, as in <c>header.*</c>. The worker warns of every other unknown key.
    /// </summary>
    public virtual IEnumerable<string> OtherKeys => [];

    /// <summary>
    /// The newest version of each database dialect in the installed packages. The worker sets this property when it
    /// creates the connector. Each enumeration reflects the packages installed at that time.
    /// </summary>
    public IEnumerable<DatabaseDialect> Databases { get; set; } = [];

    /// <summary>Checks what cannot be decided from a single setting, such as whether a server responds.</summary>
    /// <returns>Problems by setting; empty where there are none.</returns>
    public virtual ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) => new([]);

    /// <summary>
    /// Lists the files named by settings that are not marked with <see cref="ConfigKey.IsPath"/>, such as a path inside
    /// a URL. An override must not open the files.
    /// </summary>
    public virtual IEnumerable<ConfigFile> FindFiles(ConfigValues config) => [];

    /// <summary>
    /// Called once, before any other method but <see cref="FindFiles"/> and <see cref="FindProblemsAsync"/>.
    /// </summary>
    public virtual Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation) =>
        Task.CompletedTask;

    /// <summary>
    /// The settings of each task. Called again after <see cref="IConnectorContext.RequestNewTasks"/>.
    /// </summary>
    /// <param name="max">The maximum number of tasks (<c>tasks.max</c>).</param>
    public abstract ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation);

    /// <summary>Releases what the connector holds.</summary>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }
}

/// <summary>A connector that brings records into topics.</summary>
public abstract class SourceConnector : Connector
{
    /// <summary>Creates a task that is not started yet.</summary>
    public abstract SourceTask CreateTask();

    /// <summary>
    /// Whether tasks with these settings continue exactly after the last stored offset, so that no record is skipped or
    /// read twice. Called if the user sets <c>exactly.once.support=required</c>.
    /// </summary>
    /// <returns>Null if unknown.</returns>
    public virtual bool? IsExactlyOnce(ConfigValues config) => null;

    /// <summary>
    /// Whether its tasks can say where transactions end, with <see cref="ISourceTaskContext.Transactions"/>
    /// (<c>transaction.boundary=connector</c>).
    /// </summary>
    public virtual bool DefinesTransactions(ConfigValues config) => false;

    /// <summary>Checks offsets that a user sets, and may bring them into the form that its tasks write.</summary>
    /// <exception cref="ConnectException">A task could not continue from this offset.</exception>
    public virtual void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
    }
}

/// <summary>A connector that takes records out of topics.</summary>
public abstract class SinkConnector : Connector
{
    /// <summary>Creates a task that is not started yet.</summary>
    public abstract SinkTask CreateTask();

    /// <summary>
    /// Describes where the tasks store their own offsets, which override the consumer group's offsets; for example,
    /// "the table offsets". A user who changes the connector's offsets is advised to change them there too.
    /// </summary>
    /// <param name="settings">The unparsed settings.</param>
    /// <returns>Null if the tasks use only the consumer group's offsets.</returns>
    public virtual string? FindOwnOffsets(IReadOnlyDictionary<string, string?> settings) => null;

    /// <summary>
    /// Whether tasks with these settings promise to write each record once. They then read only committed records,
    /// unless the user sets <c>isolation.level</c>. By default, true for a sink that stores its own offsets.
    /// </summary>
    public virtual bool WritesExactlyOnce(ConfigValues config) => FindOwnOffsets(config.Settings) is not null;
}

/// <summary>What is wrong with one setting of a configuration.</summary>
/// <param name="Name">The name of the setting.</param>
public sealed record ConfigProblem(string Name, string Message);

/// <summary>
/// A file or folder of the worker's machine that a setting names. A secured worker confines these to some folders.
/// </summary>
/// <param name="Name">The name of the setting.</param>
/// <param name="Path">Null if the setting lets the connector reach any file.</param>
public sealed record ConfigFile(string Name, string? Path);

/// <summary>What the worker provides to a connector or task.</summary>
public interface IPluginContext
{
    /// <summary>The name that the user gave to the connector.</summary>
    string ConnectorName { get; }

    /// <summary>Writes to the worker's log.</summary>
    ILogger Logger { get; }

    /// <summary>
    /// Shows a sentence in the connector's status, such as a default that was chosen. The next call with the same
    /// subject replaces it.
    /// </summary>
    /// <param name="subject">Such as <c>mode</c>.</param>
    /// <param name="sentence">Null removes the sentence on this subject.</param>
    void ReportStatus(string subject, string? sentence);

    /// <summary>
    /// Like <see cref="ReportStatus"/>, but for a failure that blocks records while the plug-in retries internally.
    /// After some seconds the connector is shown as retrying, and raises an alert. A <see cref="RetriableException"/>
    /// does the same without this call.
    /// </summary>
    /// <param name="subject">Such as <c>database</c>.</param>
    /// <param name="sentence">
    /// Null when the failure is over. <see cref="ReportStatus"/> with the same subject ends it too.
    /// </param>
    void ReportFailure(string subject, string? sentence) => ReportStatus(subject, sentence);

    /// <summary>
    /// Like <see cref="ReportStatus"/>, but for data that is or may be lost, doubled or changed while records keep
    /// flowing. It raises an alert until a user restarts or changes the connector, or accepts the subject.
    /// </summary>
    /// <param name="subject">Such as <c>columns of orders</c>. It has no comma, because users list it.</param>
    /// <param name="sentence">What happens, and how to prevent it. Null withdraws the report.</param>
    void ReportDataLoss(string subject, string? sentence) => ReportStatus(subject, sentence);

    /// <summary>
    /// Counts records that a task leaves out by itself because it cannot read or write them. The task's status shows
    /// the count and the last cause, and a large share raises an alert. <see cref="ISinkTaskContext.RejectAsync"/>
    /// counts its record without this call.
    /// </summary>
    /// <param name="position">Where the last of the records is, such as <c>orders.csv, line 17</c>.</param>
    /// <param name="cause">Why it is left out. It names the field, if one is at fault.</param>
    void ReportDropped(string position, string cause, long count = 1)
    {
    }

    /// <summary>
    /// Checks that a path leads into the folders to which a secured worker confines connectors. The worker checks the
    /// settings at the start. Call this before each later use of a file, because others may have put a link there.
    /// </summary>
    /// <exception cref="UnauthorizedAccessException">The path may not be used.</exception>
    void CheckPath(string path)
    {
    }
}

/// <summary>What the worker offers a connector.</summary>
public interface IConnectorContext : IPluginContext
{
    /// <summary>
    /// Asks the worker to call <see cref="Connector.DivideAsync"/> again, because the work has changed.
    /// </summary>
    void RequestNewTasks();

    /// <summary>Ends the connector with the state FAILED.</summary>
    void Fail(Exception cause);
}
