using Microsoft.AspNetCore.Http;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Rest;

/// <summary>Lets a mirror copy each <see cref="SinkLog"/> of a connector, in the form of its offsets.</summary>
internal sealed class SinkLogEndpoints(ConnectRequests requests)
{
    public async Task GetAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context);
        var logs = await new SinkLogStore(worker.Store, connector.Name).ReadLogsAsync(context.RequestAborted);
        var entries = logs.Select(log =>
            new OffsetEndpoints.OffsetEntry(SinkLogStore.FormatPartition(log.Key), SinkLogStore.FormatLog(log.Value)));
        await OffsetEndpoints.RespondWithOffsetsAsync(context, entries);
    }

    public async Task ChangeAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context);
        OffsetEndpoints.ThrowIfNotStopped(connector);
        var changes = OffsetEndpoints.ReadChanges(await ConnectRequests.ReadBodyAsync(context));
        var logs = new Dictionary<SinkPartition, SinkLog>();
        try
        {
            foreach (var (partition, log) in changes)
            {
                logs[SinkLogStore.ParsePartition(partition)] = SinkLogStore.ParseLog(log);
            }
        }
        catch (FormatException e)
        {
            throw ConnectRequests.BadRequest(e.Message, e);
        }

        await MirroredConnectors.PrepareOffsetChangeAsync(context, worker, connector);
        await new SinkLogStore(worker.Store, connector.Name).WriteLogsAsync(logs, context.RequestAborted);
        await ConnectRequests.RespondAsync(context, StatusCodes.Status204NoContent);
    }
}
