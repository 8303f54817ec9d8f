using Milena.Model;
using Milena.Protocol;
using Milena.Protocol.Migrations;

namespace Milena.Client;

/// <summary>Reads the reports of nodes. Only Milena has this API.</summary>
internal static class ReportAdministration
{
    extension(AdminClient admin)
    {
        /// <returns>The response of each broker. That of a broker without the API is empty.</returns>
        public Task<Results<int, DescribeReportResponse>> DescribeReportsAsync(
            IEnumerable<int> brokers, DescribeReportRequest wanted, CancellationToken cancellation) =>
            admin.Calls.ForEachAsync<int, DescribeReportResponse>(
                "read the report of broker",
                brokers,
                admin.Calls.Routes.Broker<int>(broker => broker),
                async request =>
                {
                    var response = await SendAsync(request, wanted).ConfigureAwait(false);
                    request.SetResult(request.Broker, response.ErrorCode, response.ErrorMessage, response);
                },
                cancellation);
    }

    private static Task<DescribeReportResponse> SendAsync(
        AdminRequest<int, DescribeReportResponse> request, DescribeReportRequest wanted)
    {
        if (Serves(ApiKey.DescribeReport))
        {
            return request.RequestAsync(wanted);
        }

        return Release05Peers.IsBroker(Serves)
            ? Release05Reports.RequestAsync(request.Broker, wanted, settings => request.RequestAsync(settings))
            : Task.FromResult(new DescribeReportResponse());

        bool Serves(ApiKey key) => request.VersionOf(key) >= 0;
    }
}
