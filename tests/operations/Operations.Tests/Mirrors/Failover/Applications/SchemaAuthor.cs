using System.Text.Json.Nodes;
using Milena.Data.Modules;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>
/// Registers a new schema in each run. No ID may be reused, because serializers and records keep their schema IDs even
/// if the registry is lost.
/// </summary>
internal sealed class SchemaAuthor(string name, Deployment deployment) : Application(name, deployment)
{
    private readonly List<(long Id, string Owner)> _ids = [];

    public override async Task RunAsync()
    {
        var type = $"Schema{_ids.Count + 1}";
        var schema = new JsonObject { ["schema"] = $$"""{"type":"record","name":"{{type}}","fields":[]}""" };
        var response = await Deployment.Active.SendAsync(
            RegistryModule.Port, HttpMethod.Post, $"subjects/{type}/versions", schema);
        _ids.Add(((long)response!["id"]!, type));
    }

    public override Task CheckAsync()
    {
        History.IdsAreGivenOnce("schema", _ids);
        return Task.CompletedTask;
    }
}
