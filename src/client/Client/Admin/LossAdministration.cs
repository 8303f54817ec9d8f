using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>A loss that no operator has acknowledged.</summary>
internal sealed record LossDescription(long Id, TopicPartition Partition, PartitionLoss Loss);

/// <summary>Lists and acknowledges the losses in the cluster's metadata. Only Milena has these APIs.</summary>
internal static class LossAdministration
{
    extension(AdminClient admin)
    {
        /// <param name="brokerId">The broker to ask; null for any.</param>
        /// <returns>The oldest loss first. Null if the broker lacks the API.</returns>
        /// <exception cref="ClientException">The cluster does not respond, or may not be described.</exception>
        public Task<IReadOnlyList<LossDescription>?> DescribeLossesAsync(
            int? brokerId = null, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyList<LossDescription>?>(
                "list the losses",
                admin.Calls.Routes.Broker<string>(_ => brokerId),
                async request =>
                {
                    if (request.VersionOf(ApiKey.DescribeLosses) < 0)
                    {
                        request.SetResult(key: "", ErrorCode.None, message: null, value: null);
                        return;
                    }

                    var response = await request.RequestAsync(new DescribeLossesRequest()).ConfigureAwait(false);
                    var losses = response.Losses.ConvertAll(ToDescription);
                    request.SetResult(key: "", response.ErrorCode, message: null, losses);
                },
                cancellation);

        /// <summary>Removes losses from the metadata. Ids that it does not have are ignored.</summary>
        /// <exception cref="ClientException">The cluster does not respond, or may not be altered.</exception>
        public Task AcknowledgeLossesAsync(IReadOnlyCollection<long> ids, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<bool>(
                "acknowledge the losses",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new AcknowledgeLossesRequest { LossIds = [.. ids] })
                        .ConfigureAwait(false);
                    request.SetResult(key: "", response.ErrorCode, message: null, value: true);
                },
                cancellation);
    }

    private static LossDescription ToDescription(DescribeLossesResponse.DescribedLoss loss) => new(
        loss.LossId,
        new TopicPartition(loss.Topic, loss.PartitionIndex),
        new PartitionLoss(
            (LossKind)loss.Kind, loss.FirstOffset, loss.EndOffset, loss.BrokerId, loss.FoundAtMs, loss.Reason));
}
