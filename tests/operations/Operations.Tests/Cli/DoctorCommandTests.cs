using Microsoft.AspNetCore.Http;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class DoctorCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task A_failed_connector_is_found_on_a_worker_without_a_broker()
    {
        await using var worker = await MockHttpServer.StartAsync(context => context.Response.WriteAsync("""
            {"archive": {
              "info": {"name": "archive", "type": "sink", "config": {}, "tasks": []},
              "status": {"name": "archive", "type": "sink", "tasks": [],
                "connector": {"state": "FAILED", "worker_id": "services:8083", "trace": "The disk is full."}}}}
            """));

        var run = await RunAsync("doctor", "--worker", $"{worker.Address}");

        Assert.Matches("archive.*The disk is full", run.Output);
    }
}
