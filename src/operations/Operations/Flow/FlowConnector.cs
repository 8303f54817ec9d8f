using Milena.Operations.Connectors;
using Milena.Operations.Services;

namespace Milena.Operations.Flow;

/// <summary>A connector with the topics that it has used.</summary>
public sealed record FlowConnector(ConnectorStatus Status, IReadOnlyList<string> Topics)
{
    /// <summary>Each connector is asked for its topics, a few at a time.</summary>
    private const int MaxParallelRequests = 8;

    public string Name => Status.Name;

    public bool IsSink => Status.Kind == "sink";

    /// <exception cref="HttpRequestException">The worker does not respond.</exception>
    /// <exception cref="ServiceException">The worker refuses.</exception>
    public static async Task<IReadOnlyList<FlowConnector>> ListAsync(
        HttpClient http, Uri connect, CancellationToken cancellation = default)
    {
        var worker = new ConnectorAdministration(http, connect);
        var statuses = await worker.ListAsync(cancellation).ConfigureAwait(false);
        var connectors = new FlowConnector?[statuses.Count];
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = MaxParallelRequests,
            CancellationToken = cancellation,
        };
        await Parallel.ForAsync(0, statuses.Count, options, async (index, stop) =>
        {
            try
            {
                connectors[index] = new FlowConnector(
                    statuses[index], await worker.ListTopicsAsync(statuses[index].Name, stop).ConfigureAwait(false));
            }
            catch (ServiceException e) when (e.IsNotFound)
            {
                // The connector was deleted after it was listed.
            }
        }).ConfigureAwait(false);
        return [.. connectors.OfType<FlowConnector>()];
    }
}
