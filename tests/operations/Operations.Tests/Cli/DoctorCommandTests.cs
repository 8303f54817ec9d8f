using Microsoft.AspNetCore.Http;
using Milena.Connect.Modules;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class DoctorCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    private const string FailedConnector = """
        {"archive": {
          "info": {"name": "archive", "type": "sink", "config": {}, "tasks": []},
          "status": {"name": "archive", "type": "sink", "tasks": [],
            "connector": {"state": "FAILED", "worker_id": "services:8083", "trace": "The disk is full."}}}}
        """;

    [Fact]
    public async Task A_failed_connector_is_found_on_a_worker_without_a_broker()
    {
        await using var worker = await StartWorkerAsync();

        var run = await RunAsync("doctor", "--worker", $"{worker.Address}");

        Assert.Matches("archive.*The disk is full", run.Output);
    }

    [Fact]
    public async Task A_named_worker_is_asked_even_if_a_broker_reports_connectors()
    {
        await using var worker = await StartWorkerAsync();
        await using var node = await ServiceNode.StartAsync([ConnectModule.Port]);

        var run = await Run.OfAsync(["doctor", "--server", node.Address, "--worker", $"{worker.Address}"]);

        Assert.Matches("archive.*The disk is full", run.Output);
    }

    private static Task<MockHttpServer> StartWorkerAsync() =>
        MockHttpServer.StartAsync(context => context.Response.WriteAsync(FailedConnector));
}
