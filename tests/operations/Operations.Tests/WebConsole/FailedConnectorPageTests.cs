using System.Text.Json.Nodes;
using Milena.Operations.Connectors;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>What a connector's page shows as the details of a failure.</summary>
public sealed class FailedConnectorPageTests
{
    private const string Running = """{"id": 0, "state": "RUNNING"}""";
    private const string Failed = """{"id": 0, "state": "FAILED", "trace": "The cause"}""";
    private const string Restarted =
        """{"id": 0, "state": "RUNNING", "retrying": {"since": 1, "reason": "The cause", "failed": true}}""";

    [Theory]
    [InlineData(Failed, Running)]
    [InlineData(Running, Failed)]
    [InlineData(Restarted, Running)]
    [InlineData(Running, Restarted)]
    public void A_failed_connector_has_a_trace_also_just_after_its_restart(string connector, string task)
    {
        var status = ConnectorStatus.Of(
            JsonNode.Parse($$"""{"name": "archive", "connector": {{connector}}, "tasks": [{{task}}]}""")!);

        Assert.True(status.IsFailed);
        Assert.Equal("The cause", status.LastTrace);
    }
}
