using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>A connector whose external system is a temporary file, which survives the loss of any cluster.</summary>
internal abstract class ConnectorApplication(string name, Deployment deployment) : RecordProcessor(name, deployment)
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-failover-");

    protected string FilePath => Path.Combine(_folder.FullName, "data");

    protected abstract JsonObject Settings { get; }

    public override Task CreateAsync() => SendAsync(HttpMethod.Put, "config", Settings);

    public override async Task StopAtSourceAsync()
    {
        await SendAsync(HttpMethod.Put, "stop");
        await Wait.UntilAsync(
            () => SendAsync(HttpMethod.Get, "status"),
            status => (string?)status!["connector"]!["state"] == "STOPPED" && status["tasks"]!.AsArray().Count == 0);
    }

    public override async Task StartAtTargetAsync(bool isForced)
    {
        await base.StartAtTargetAsync(isForced);
        if (isForced)
        {
            // After a forced cutover, the operator must release the connector by removing the mirror's token.
            await SendAsync(HttpMethod.Patch, "config", new JsonObject { ["milena.mirror.token"] = null });
        }
        else
        {
            await Wait.WhenAsync(() => Deployment.Target!.RunRoundAsync(Deployment.Mirror), IsReadyAsync);
        }

        await SendAsync(HttpMethod.Put, "resume");
    }

    public override ValueTask DisposeAsync()
    {
        _folder.Delete(recursive: true);
        return ValueTask.CompletedTask;
    }

    protected Task<JsonNode?> SendAsync(HttpMethod method, string path, JsonNode? body = null) =>
        Deployment.Active.SendAsync(ConnectModule.Port, method, $"connectors/{Id}/{path}", body);

    private async Task<bool> IsReadyAsync() =>
        (await Deployment.Target!.Admin.DescribeMirrorsAsync(Deployment.Mirror))[0].Rounds
            .SelectMany(round => round.Notes)
            .Any(note => note.Subject == Id && note.Text.StartsWith("It is ready", StringComparison.Ordinal));
}
