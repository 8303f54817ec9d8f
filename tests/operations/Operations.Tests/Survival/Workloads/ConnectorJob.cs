using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Mirrors.Failover.Applications;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Workloads;

internal abstract class ConnectorJob(string topic, Deployment deployment) : Workload(topic, deployment)
{
    protected const string StringConverter = "org.apache.kafka.connect.storage.StringConverter";

    protected abstract JsonObject Settings { get; }

    public override async Task CreateAsync()
    {
        await base.CreateAsync();
        await CallWorkerAsync(HttpMethod.Put, "config", Settings);
    }

    public override async Task<string> ReadStatusAsync() =>
        (await CallWorkerAsync(HttpMethod.Get, "status"))!.ToJsonString();

    public override Task WhenCommittedAsync() => WhenGroupHasCommittedAsync($"connect-{Topic}");

    public override Task WhenCopiedAsync(Site target) => Wait.UntilAsync(
        () => target.SendAsync(ConnectModule.Port, HttpMethod.Get, "connectors"),
        names => names!.AsArray().GetValues<string>().Contains(Topic));

    public override async Task StopJobAsync()
    {
        await CallWorkerAsync(HttpMethod.Put, "stop");
        await Wait.UntilAsync(
            () => CallWorkerAsync(HttpMethod.Get, "status"),
            status => (string?)status!["connector"]!["state"] == "STOPPED" && status["tasks"]!.AsArray().Count == 0);
    }

    public override Task ResumeJobAsync() => CallWorkerAsync(HttpMethod.Put, "resume");

    public override async Task TakeJobOverAsync()
    {
        await Wait.UntilAsync(ReadMirrorNotesAsync, notes => notes.Contains("It is ready", StringComparison.Ordinal));
        await ResumeJobAsync();
    }

    protected Task<JsonNode?> CallWorkerAsync(HttpMethod method, string path, JsonNode? body = null) =>
        Site.SendAsync(ConnectModule.Port, method, $"connectors/{Topic}/{path}", body);

    private async Task<string> ReadMirrorNotesAsync()
    {
        var mirror = (await Site.Admin.DescribeMirrorsAsync(Deployment.Mirror))[0];
        var notes = mirror.Rounds.SelectMany(round => round.Notes).Where(note => note.Subject == Topic);
        return string.Join('\n', notes.Select(note => note.Text));
    }
}
