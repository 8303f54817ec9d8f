namespace Milena.Streams;

/// <summary>
/// Makes one task read all partitions of a topology. Each commit then holds the complete results of some prefix of
/// every input partition, and names where they end: see <see cref="ResultCut"/>.
/// </summary>
/// <remarks>The topology must have no repartition topics, and run with exactly-once processing.</remarks>
/// <param name="ResultTopic">The only topic that the topology writes, besides its changelogs.</param>
/// <param name="UpstreamResults">
/// The inputs that hold the results of other applications. The task reads them from cut to cut.
/// </param>
internal sealed record SingleTask(string ResultTopic, IReadOnlyList<string> UpstreamResults);
